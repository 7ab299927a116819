package replication

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication/entry"
)

// Rebuild discards the state and makes it again as a start does: from the newest snapshot and the log behind it.
// All other users of the state wait meanwhile. When it fails a start would fail, too, so the node must stop.
func (p *Partition) Rebuild() error {
	p.state.mu.Lock()
	defer p.state.mu.Unlock()
	// As during a start, clients are not told of what is applied.
	defer p.ready.Store(p.ready.Swap(false))
	err := p.rebuildLocked()
	if err != nil {
		err = fmt.Errorf("rebuild partition %s: %w", p.ID, err)
		p.Fatal(err)
	}
	return err
}

func (p *Partition) rebuildLocked() error {
	if p.Sealed() || p.Follows() {
		return nil // its log may be ahead of it, or about to be cut
	}
	upto := p.state.index
	p.state.machine.Clear()
	p.state.noteSlotsLocked()
	p.state.origins, p.state.guests, p.state.time, p.state.reign = origins{}, guests{}, 0, reign{}
	p.state.startLevelLocked() // old entries must run by the rules of their own level
	from, err := p.state.restoreNewestLocked(p.stores.Snapshots)
	if err != nil {
		return err
	}
	p.state.index = upto
	err = eachLog(p.stores.Log, from, upto, func(l *raft.Log) error {
		if l.Type != raft.LogCommand {
			return nil
		}
		e, err := entry.Read(l.Data)
		if err != nil {
			return fmt.Errorf("log entry %d: %w", l.Index, err)
		}
		p.state.enterLocked(l, &e)
		defer p.state.closeLocked()
		a := &application{p: p, told: new(telling), time: p.state.time, index: l.Index} // what the entry causes is told to no client
		return a.run(&e)
	})
	p.scratch.reqs = nil  // it still refers to the bytes of the log
	p.state.readyLocked() // drops the list of changed keys: the waiters have already seen these changes
	return err
}

// HoldUp holds the state's lock until wait returns: no command on keys runs meanwhile.
func (p *Partition) HoldUp(wait func()) {
	p.state.mu.Lock()
	defer p.state.mu.Unlock()
	wait()
}
