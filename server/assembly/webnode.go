package assembly

import (
	"cmp"
	"context"
	"net"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// WebNode is a node as its HTTP server sees it. It implements web.Node, which documents the methods.
type WebNode struct{ n *Node }

func (w WebNode) Serves() bool { return w.n.life.serves() }

func (w WebNode) Stats(of stats.Kinds) *stats.Node { return w.n.collector.Stats(of) }

func (w WebNode) WantsCertificate() bool {
	return w.n.live.Config().TLSAuthClients == config.TLSAuthYes
}

func (w WebNode) UserChanges() uint64 { return w.n.users.Changes() }

func (w WebNode) CheckLogin(ctx context.Context, from, to net.Addr, user, password string) error {
	return control.CheckLogin(ctx, node(w), commands.ClientInfo{Addr: from.String(), LocalAddr: to.String()}, user, password)
}

// user returns the user for a login name, a client certificate, or neither. It returns nil if there is no such user.
func (w WebNode) user(login, certified string) *commands.User {
	if named := w.n.users.Certified(certified); login == "" && named != nil && w.n.live.Config().TLSAuthClientsUser == config.TLSUserCN {
		return named
	}
	return w.n.users.Named(cmp.Or(login, "default"))
}

func (w WebNode) MayRead(user, certified string) func(string) bool {
	u := w.user(user, certified)
	return func(key string) bool { return u != nil && u.MayRead(key) }
}

func (w WebNode) May(user, certified string, command [][]byte) bool {
	u := w.user(user, certified)
	c, err := w.n.outside.Table.Find(command)
	if u == nil || err != nil || w.n.role.Get().Role != meta.Leads && needsPrimary(c) {
		return false
	}
	return u.Refuses(c, command, &commands.Keys{}, node(w), 0) == nil
}

// needsPrimary reports whether a command runs only on a primary cluster. A standby or a replaced primary rejects it.
func needsPrimary(c *commands.Command) bool {
	return c.Class == commands.Log || slices.Contains([]string{"acl|setuser", "acl|deluser", "acl|load"}, c.FullName())
}

func (w WebNode) Dial(ctx context.Context, from, to net.Addr) (net.Conn, error) {
	return w.n.front.Dial(ctx, from, to)
}

func (w WebNode) IsHost(name string) bool { return w.n.live.Config().IsHTTPHost(name) }

func (w WebNode) IsOrigin(origin string) bool { return w.n.live.Config().IsHTTPOrigin(origin) }

func (w WebNode) MaxClients() int { return w.n.live.Config().HTTPMaxClients }

func (w WebNode) MaxRequestSize() int {
	c := w.n.live.Config()
	return int(min(c.ProtoMaxBulkLen, c.ClientQueryBufferLimit))
}

func (w WebNode) Reserve(bytes int) bool {
	return w.n.memory.reserve(bytes)
}

func (w WebNode) Free(bytes int) { w.n.memory.free(bytes) }

func (w WebNode) CallRate() int { return w.n.live.Config().HTTPRate }

func (w WebNode) Tokens() (keys [2]string, user string) {
	c := w.n.live.Config()
	if c.HTTPTokenKey == "" {
		return keys, ""
	}
	return [2]string{c.HTTPTokenKey, c.HTTPTokenKeyAlternate}, c.HTTPTokenUser
}

func (w WebNode) MayReadAs(user, key string) bool {
	u := w.n.users.Certified(user)
	return u != nil && u.MayRead(key)
}

// Track implements api.Node: it calls changed once for each key that changes after it was passed to remember. It uses the
// invalidations of client-side caching.
func (w WebNode) Track(changed func(key string)) (remember func(key string), stop func()) {
	table, t := w.n.front.Tracked(), tracking.NewTracker(invalidateFunc(changed))
	table.Start(t, tracking.Options{})
	remember = func(key string) {
		if table.Remember(t, [][]byte{[]byte(key)}) {
			w.n.front.Flush()
		}
	}
	return remember, func() { table.Stop(t) }
}

// invalidateFunc is called with each key that has changed, or with "" if any key may have.
type invalidateFunc func(key string)

// Invalidate implements tracking.Receiver.
func (f invalidateFunc) Invalidate(i *tracking.Invalidation) {
	if i.Keys == nil {
		f("")
	}
	for _, key := range i.Keys {
		f(key)
	}
}

func (w WebNode) Writes() overview.Writes { return w.n.collector.Health.Writes() }
func (w WebNode) Faults() overview.Faults { return w.n.collector.Faults() }
