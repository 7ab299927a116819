package tiered

import (
	"errors"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
)

// packedCopy is a recent copy of those streams of a partition that have cold entries. Prefetch reads it without the partition's lock.
type packedCopy struct {
	streams commands.PackedStreams
	applied uint64
	stale   time.Time // when a newer copy becomes worth its cost
}

// copyShare limits how often a packedCopy is renewed: copying blocks a partition for at most 1/copyShare of the time.
const copyShare = 100

// copyPacked renews each replica's copy of its streams with cold entries, if that is due. It reports whether any replica has applied
// log entries since its last copy.
func (p *Packer) copyPacked() (changed bool) {
	any := false
	for _, r := range p.all() {
		if c := r.copied.Load(); c == nil || c.applied != r.partition.Applied() {
			changed = true
			if c == nil || time.Now().After(c.stale) {
				r.copyPacked()
			}
		}
		any = any || len(r.packedStreams()) > 0
	}
	p.HasPacks.Store(any)
	return changed
}

func (r *Replica) copyPacked() {
	c := &packedCopy{applied: r.partition.Applied()}
	if r.Sums().Packs > 0 {
		r.partition.WithWriteLock(func() {
			began := time.Now()
			c.streams, c.applied = r.machine.State().PackedStreams(), r.partition.Applied()
			c.stale = began.Add(copyShare * time.Since(began))
		})
	}
	r.copied.Store(c)
}

func (r *Replica) packedStreams() commands.PackedStreams {
	if c := r.copied.Load(); c != nil {
		return c.streams
	}
	return nil
}

// Prefetch makes a write wait until the packs that it needs are loaded. Only the write's own connection is blocked.
func (p *Packer) Prefetch(q *replication.Request) {
	if q.Kind != replication.Change {
		return
	}
	all := q.Exec
	if all == nil {
		all = []*replication.Request{q}
	}
	var touching []commands.Request
	for _, one := range all {
		if cmd, _ := one.Op.(*commands.Command); cmd != nil && cmd.Prefetch != nil {
			touching = append(touching, commands.Request{Command: cmd, Args: one.Args, DBIndex: one.DB})
		}
	}
	if touching == nil {
		return
	}
	now := time.Now().UnixMilli()
	// A command that reaches a damaged pack after it is logged can stop the node. The copy is too stale to rule that out.
	damaged := p.store.damaged.count() > 0
	needsRecheck := func(r *Replica, one commands.Request) bool { return damaged && r.namesPackedStream(one) }
	lacks := func(r *Replica) bool {
		return slices.ContainsFunc(touching, func(one commands.Request) bool {
			return needsRecheck(r, one) || r.packedStreams().NeedsLoad(one, now)
		})
	}
	if !slices.ContainsFunc(p.all(), lacks) {
		return
	}
	q.Holds = true
	q.Load = func() (err error) {
		for _, r := range p.all() {
			for _, one := range touching {
				err = errors.Join(err, r.packedStreams().Load(one, now))
				if err == nil && needsRecheck(r, one) {
					if err := r.loadCurrent(one, now); err != nil {
						return err
					}
				}
			}
		}
		if err != nil {
			return commands.WithCode(err)
		}
		return nil
	}
}

// namesPackedStream reports whether an argument of a request is the name of a stream with cold entries.
func (r *Replica) namesPackedStream(q commands.Request) bool {
	return slices.ContainsFunc(q.Args[1:], func(arg []byte) bool {
		return r.packedStreams()[keyspace.StreamName{DB: q.DBIndex, Name: string(arg)}] != nil
	})
}

// loadCurrent loads the packs that a request needs in the replica's current state. Its error is a reply for the client.
func (r *Replica) loadCurrent(q commands.Request, now int64) error {
	const maxLoads = 64 // the cache may be too small for all of them
	if valid := q.Command.Check == nil || q.Command.Check(q.Args) == nil; !valid {
		return nil
	}
	for range maxLoads {
		var load func() error
		r.partition.WithMachine(func(m *commands.Machine) { load = m.Missing(q, now) })
		if load == nil {
			break
		}
		if err := load(); err != nil {
			return err
		}
	}
	return nil
}
