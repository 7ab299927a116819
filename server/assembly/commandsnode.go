package assembly

import (
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/stats"
)

// node implements commands.Node.
type node struct{ n *Node }

var _ commands.Node = node{}

func (no node) Config() commands.Config { return no.n.live }

// Databases is 1 when clients are redirected to the leaders, as in Redis Cluster.
func (no node) Databases() int {
	c := no.n.live.Config()
	if no.n.redirects() {
		return 1
	}
	return c.Databases
}

// redirects reports whether clients are redirected to the leaders, as in Redis Cluster. With "routing proxy", a cluster member appears
// to clients as a standalone node.
func (n *Node) redirects() bool { return n.cluster != nil && n.cluster.Redirects() }

func (no node) RedisVersion() string { return no.n.live.Config().RedisVersion }

func (no node) EachClient(fn func(commands.ClientInfo)) { no.n.front.EachClient(fn) }

func (no node) Unblock(id uint64, withError bool, done func(bool)) {
	if no.n.membership != nil && !no.n.front.HasClient(id) {
		no.n.membership.Remote.Unblock(id, withError, done)
		return
	}
	no.n.front.Unblock(id, withError, done)
}

func (no node) HasClient(id uint64) bool { return no.n.front.HasClient(id) }

func (no node) Pause(until time.Time, writesOnly bool, done func()) {
	no.n.front.Pause(until, writesOnly)
	no.n.partitions.AfterAll(done)
}

func (no node) Unpause() { no.n.front.Unpause() }

func (no node) EndScripts() (ended, logged bool) {
	for _, pt := range no.n.partitions.All() {
		some, other := pt.Machine.EndScripts()
		ended, logged = ended || some, logged || other
	}
	return ended, logged
}

func (no node) PubSub() *pubsub.Registry { return no.n.front.PubSub() }

// Cluster returns nil on a standalone node.
func (no node) Cluster() commands.Cluster { return no.n.cluster }

func (no node) Stats(of stats.Kinds) *stats.Node { return no.n.collector.Stats(of) }

func (no node) Modes() commands.Modes { return no.n.partitions.Modes }
