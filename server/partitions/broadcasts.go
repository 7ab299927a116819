package partitions

import (
	"bytes"
	"context"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/routing/broadcast"
)

// broadcastNode implements broadcast.Node.
type broadcastNode struct {
	routing.Broadcaster // nil on a standalone node with one partition, which prepares nothing
	set                 *Set
}

// localLock returns routing.Options.Lock for a standalone node.
func localLock() func(context.Context) (func() bool, error) {
	mu := syncx.NewMutex()
	unlock := func() bool {
		mu.Unlock()
		return true
	}
	return func(ctx context.Context) (func() bool, error) { return unlock, mu.LockContext(ctx) }
}

// noteBroadcast is called whenever the state of a replica may have changed.
func (s *Set) noteBroadcast(pt *Partition) {
	if b := pt.Machine.State().Broadcast(); pt.broadcast.Load() != b {
		pt.broadcast.Store(b)
		s.Broadcasts.Notify()
	}
}

func (n *broadcastNode) RunInFirst(ctx context.Context, q *replication.Request) routing.Answer {
	done := answered{routing.Relay{To: q.To}, make(chan routing.Answer, 1)}
	q.To, q.Keys, q.SlotsVersion = done, new(commands.Keys), replication.AnySlots
	n.set.All()[0].Submit([]*replication.Request{q})
	select {
	case <-ctx.Done():
		return routing.Answer{Outcome: replication.Dropped}
	case a := <-done.answer:
		return a
	}
}

func (n *broadcastNode) Replicas() (all []broadcast.Replica) {
	if n.set.Follows() {
		return nil
	}
	for _, pt := range n.set.All() {
		all = append(all, broadcast.Replica{Broadcast: pt.broadcast.Load(), Leads: n.set.maintains(pt)})
	}
	return all
}

func (n *broadcastNode) UpNodes() []uint64 { return n.set.o.Cluster.UpNodes() }

// answered receives a reply with its outcome.
type answered struct {
	routing.Relay
	answer chan routing.Answer
}

// Fill implements replication.Replier.
func (a answered) Fill(o replication.Outcome, reply []byte) {
	a.answer <- routing.Answer{Outcome: o, Reply: bytes.Clone(reply)}
}
