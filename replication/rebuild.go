package replication

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication/entry"
)

// Rebuild discards the state and recreates it as at startup, from the newest snapshot and the log after it. All other users of the
// state block meanwhile. If it fails, a restart would fail too, so the node must stop.
func (p *Partition) Rebuild() error {
	p.state.mu.Lock()
	defer p.state.mu.Unlock()
	// As during startup, clients are not notified of what is applied.
	defer p.ready.Store(p.ready.Swap(false))
	err := p.applier.rebuildLocked()
	if err != nil {
		err = fmt.Errorf("rebuild partition %s: %w", p.ID, err)
		p.Fatal(err)
	}
	return err
}

func (ap *applier) rebuildLocked() error {
	if ap.p.Follower.Sealed() || ap.p.Follows() {
		return nil // the log of a standby or demoted partition may be ahead of the state, or about to be truncated
	}
	upto := ap.p.state.index
	ap.p.state.machine.Clear()
	ap.p.state.refreshSlotsLocked()
	ap.p.state.origins, ap.p.state.sessions, ap.p.state.time, ap.p.state.tenure = origins{}, sessionTable{}, 0, tenure{}
	ap.p.state.steps = clockSteps{}
	ap.p.state.startLevelLocked() // old entries must run by the rules of their own feature level
	from, err := ap.p.state.restoreNewestLocked(ap.p.stores.Snapshots)
	if err != nil {
		return err
	}
	ap.p.state.index = upto
	err = eachLog(ap.p.stores.Log, from, upto, func(l *raft.Log) error {
		if l.Type != raft.LogCommand {
			return nil
		}
		e, err := entry.Read(l.Data)
		var skipFrom uint64
		if err == nil {
			skipFrom, err = ap.p.skipper.filter(l, &e)
		}
		if err != nil {
			return fmt.Errorf("log entry %d: %w", l.Index, err)
		}
		ap.p.state.enterLocked(l, &e, 0)
		defer ap.p.state.closeLocked()
		a := &application{p: ap.p, notes: new(notifier), time: ap.p.state.time, index: l.Index, skipFrom: skipFrom} // the entry's notifications are discarded
		return a.run(&e)
	})
	ap.scratch.reqs = nil    // the decoded requests would keep the log's buffers in memory
	ap.p.state.readyLocked() // drops the list of changed keys: the waiters have already seen these changes
	return err
}

// WithWriteLock holds the state's write lock until wait returns, which blocks all commands on keys.
func (p *Partition) WithWriteLock(wait func()) {
	p.state.mu.Lock()
	defer p.state.mu.Unlock()
	wait()
}
