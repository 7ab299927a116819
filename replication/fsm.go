package replication

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// fsm adapts a Partition to raft.FSM.
type fsm struct{ p *Partition }

// Apply implements raft.FSM.
func (f fsm) Apply(l *raft.Log) any {
	f.p.applier.apply(l)
	return nil
}

// StoreConfiguration implements raft.ConfigurationStore. It advances the applied index, because a read may be waiting for the index of
// a configuration entry.
func (f fsm) StoreConfiguration(index uint64, c raft.Configuration) {
	p := f.p
	if err := p.skipper.passed(index); err != nil {
		p.Fatal(fmt.Errorf("partition %s: %w", p.ID, err))
	}
	p.group.setPeers(c.Servers)
	p.group.setCommitted(c)
	p.state.configure(index)
	if p.readIndexer.wanted.Load() > 0 {
		p.readIndexer.wake()
	}
}

var errNeedsLog = errors.New("the partition is the source of a slot migration, or is sealed")

// Snapshot implements raft.FSM. Raft calls it on the apply goroutine, so it only takes a view; Persist writes it.
func (f fsm) Snapshot() (raft.FSMSnapshot, error) {
	if f.p.applier.needsLog() {
		return nil, errNeedsLog
	}
	s, err := f.p.applier.takeView()
	if err != nil {
		return nil, err
	}
	return s, nil
}

// needsLog reports whether a slot export or a demotion still needs the log, in which case no snapshot may replace it.
func (ap *applier) needsLog() bool {
	return ap.p.state.gives.Load() || ap.p.Follower.Sealed() && !ap.p.Follows()
}

// takeView begins a snapshot, unless the state is known to be wrong.
func (ap *applier) takeView() (*snapshot, error) {
	ap.p.state.mu.Lock()
	defer ap.p.state.mu.Unlock()
	return ap.viewLocked()
}

func (ap *applier) viewLocked() (*snapshot, error) {
	if ap.p.comparison.health.Load() != healthGood {
		return nil, errDiffers
	}
	if ap.p.state.torn && ap.p.state.halted == nil {
		return nil, errVoteOpen
	}
	s, err := ap.p.state.snapshotLocked()
	if err == nil {
		s.stop = ap.p.ending
	}
	return s, err
}

// Restore implements raft.FSM. source is a snapshot of the leader, opened by one of our snapshot stores.
func (f fsm) Restore(source io.ReadCloser) error {
	defer source.Close()
	p := f.p
	slots := p.state.slots // only this goroutine changes it
	seen, err := p.state.restore(source, p.Origin.Node)
	if err == nil {
		err = p.skipper.passed(p.Applied())
	}
	if err != nil { // Raft would continue with a partially restored state
		p.Fatal(fmt.Errorf("partition %s: restore the leader's snapshot: %w", p.ID, err))
		return err
	}
	p.comparison.divergence.is.Store(false)
	if p.comparison.health.CompareAndSwap(healthDiffers, healthRestored) {
		p.comparison.wake()
	}
	p.group.setCommittedFromSnapshot(p.stores.Snapshots)
	if p.state.slots != slots {
		p.waits.returnAll()
	}
	p.timeouts.restored(seen)
	return nil
}
