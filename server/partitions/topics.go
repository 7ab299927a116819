package partitions

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
)

// topicsNode implements topics.Node.
type topicsNode struct{ *Set }

func (n topicsNode) AllowsTopics() bool {
	lowest, _ := n.Levels()
	return max(lowest, n.allowed.Load()) >= commands.LevelTopics
}

func (n topicsNode) EachState(fn func(state *keyspace.State, maintains bool)) {
	_, paused := n.front.Paused()
	for _, pt := range n.All() {
		maintains := !paused && n.maintains(pt)
		pt.Inspect(func(replication.StateMachine, int64) { fn(pt.Machine.State(), maintains) })
	}
}

func (n topicsNode) Flush() { n.flush() }
