package partitions

import (
	"context"
	"sync/atomic"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/routing/dbmode"
)

// Modes gives access to the modes of the databases. It implements commands.Modes and dbmode.Node.
type Modes struct {
	set         *Set
	coordinator *dbmode.Coordinator
	routed      atomic.Pointer[keyspace.Sharding] // partition 0's modes, which the router uses
}

func newModes(s *Set) *Modes {
	m := &Modes{set: s}
	m.coordinator = dbmode.New(m, s.o.RPC, s.o.Logger)
	return m
}

// update is called whenever the state of a replica may have changed.
func (m *Modes) update(pt *Partition) {
	sharding := pt.Machine.State().Sharding()
	if pt.ID == 0 && m.routed.Load() != sharding {
		m.routed.Store(sharding)
	}
	if pt.sharding.Load() != sharding {
		pt.sharding.Store(sharding)
		m.coordinator.Notify()
	}
}

// Sharding implements commands.Modes.
func (m *Modes) Sharding() *keyspace.Sharding { return m.routed.Load() }

// Change implements commands.Modes.
func (m *Modes) Change(db int, unsharded bool) error {
	if err := m.set.o.ReadOnly(); err != nil {
		return err
	}
	return m.coordinator.Change(context.Background(), db, unsharded)
}

// Replicas implements dbmode.Node.
func (m *Modes) Replicas() (all []dbmode.Replica) {
	for _, pt := range m.set.All() {
		if pt.ID == 0 || pt.Ownership().Len() > 0 {
			all = append(all, dbmode.Replica{Sharding: pt.sharding.Load(), Leads: m.set.maintains(pt)})
		}
	}
	return all
}

// RunInFirst implements dbmode.Node.
func (m *Modes) RunInFirst(ctx context.Context, db int, args [][]byte) ([]byte, error) {
	q, done := m.request(db, args)
	m.set.All()[0].Submit([]*replication.Request{q})
	return m.set.receive(ctx.Done(), done)
}

// RunInAll implements dbmode.Node.
func (m *Modes) RunInAll(ctx context.Context, db int, args [][]byte) error {
	q, done := m.request(db, args)
	if err := m.set.Router.Route(q); err != nil {
		return err
	}
	m.set.Router.Submit([]*replication.Request{q})
	_, err := m.set.receive(ctx.Done(), done)
	return err
}

func (m *Modes) request(db int, args [][]byte) (*replication.Request, reply) {
	cmd, done := m.set.o.Table.Routed(string(args[0])), make(reply, 1)
	q := &replication.Request{Op: cmd, Args: args, Keys: new(commands.Keys), DB: db, Proto: wire.RESP2, SlotsVersion: replication.AnySlots, To: done}
	if cmd.Class == commands.Read {
		q.Kind = replication.Read
	}
	return q, done
}

// UpNodes implements dbmode.Node.
func (m *Modes) UpNodes() []uint64 { return m.set.o.Cluster.UpNodes() }
