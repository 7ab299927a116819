package replication

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// Level returns the feature level of the state. Commands that need at most this level may be submitted.
func (p *Partition) Level() uint32 { return p.state.level.applied.Load() }

// Raise makes new entries carry at least the given feature level. On a standalone node this takes effect with the next entry. In a
// cluster, a leader logs an entry for it, and Raise blocks until that entry is applied locally.
func (p *Partition) Raise(to uint32) error {
	for was := p.state.level.wanted.Load(); was < to && !p.state.level.wanted.CompareAndSwap(was, to); was = p.state.level.wanted.Load() {
	}
	if p.Solo != nil || p.Level() >= to || !p.term.leads.Load() {
		return nil
	}
	_, err := p.leadership.proposeNothing()
	return err
}

// haltLocked halts the replica at an entry that cannot be applied. The state stays as it was before that entry: no later entry is
// applied, and no snapshot is taken, because it would claim to include the entry.
func (ap *applier) haltLocked(l *raft.Log, err error) {
	ap.p.state.halted = fmt.Errorf("partition %s, log entry %d: %w", ap.p.ID, l.Index, err)
	switch {
	case err == ErrStopped:
	case ap.p.Follows() && errors.As(err, new(unreadable)): // Follower.Follow returns the error to its caller
	case ap.quarantined():
		ap.awaitSnapshotLocked(l.Index)
	case ap.p.Solo != nil && ap.p.skipper.voting():
		ap.p.state.halted = fmt.Errorf("%w: %w", ErrStartAgain, ap.p.state.halted) // a replay returns it
		ap.p.Fatal(ap.p.state.halted)
	default:
		ap.p.Fatal(ap.p.state.halted)
	}
}
