package server

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// Clients implements commands.Operator.
func (no node) Clients() ([]byte, error) {
	own := no.n.ownClients()
	own.Node, own.Addr, own.Known = commands.NodeID(no.n.start.origin.Node).String(), no.n.addrs.first(), true
	all := []overview.Clients{own}
	if no.n.membership != nil {
		all = append(all, no.n.membership.Remote.Clients()...)
	}
	return json.Marshal(all)
}

// ownClients returns this node's clients, and when each user was last seen.
func (n *Node) ownClients() (c overview.Clients) {
	var b strings.Builder
	now := time.Now().UnixMilli()
	n.front.EachClient(func(i commands.ClientInfo) {
		i.AppendLine(&b, now)
		i.RecordLastSeen()
	})
	c.List = display.Text(b.String())
	seen := n.users.Seen()
	c.Since = seen.Since
	for _, s := range seen.Users {
		c.Seen = append(c.Seen, overview.Sighting{User: display.Text(s.User), At: s.At, Addr: display.Text(s.Addr), Name: display.Text(s.Name)})
	}
	return c
}

// seen returns when each user was last seen on this node.
func (n *Node) seen() stats.Seen {
	n.front.EachClient(func(i commands.ClientInfo) { i.RecordLastSeen() })
	return n.users.Seen()
}

// KillRemote implements commands.Operator.
func (no node) KillRemote(id uint64) (bool, error) {
	if no.n.membership == nil {
		return false, nil
	}
	return no.n.membership.Remote.Kill(id)
}
