package collector

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// Clients returns the reply of MILLRACE CLIENTS.
func (c *Collector) Clients() ([]byte, error) {
	own := c.OwnClients()
	own.Node, own.Addr, own.Known = c.o.ID, c.o.Addr(), true
	all := []overview.Clients{own}
	if c.o.Membership != nil {
		all = append(all, c.o.Membership.Remote.Clients()...)
	}
	return json.Marshal(all)
}

// OwnClients returns this node's clients, and when each user was last seen.
func (c *Collector) OwnClients() (own overview.Clients) {
	var b strings.Builder
	now := time.Now().UnixMilli()
	c.o.Front.EachClient(func(i commands.ClientInfo) {
		i.AppendLine(&b, now)
		i.RecordLastSeen()
	})
	own.List = display.Text(b.String())
	seen := c.o.Users.Seen()
	own.Since, own.Seen = seen.Since, seen.Users
	return own
}

// Seen returns when each user was last seen on this node.
func (c *Collector) Seen() stats.Seen {
	c.o.Front.EachClient(func(i commands.ClientInfo) { i.RecordLastSeen() })
	return c.o.Users.Seen()
}
