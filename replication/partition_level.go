package replication

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication/entry"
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

// RaiseBeforeRun is Raise for a standalone node between Start and Run. It logs an entry at once.
func (p *Partition) RaiseBeforeRun(to uint32) error {
	if err := p.Raise(to); err != nil || p.Level() >= to {
		return err
	}
	return p.standalone.logEmpty(p.standalone.solo.entry.Index + 1)
}

// StoredLevel returns the feature level at the end of a log that is not open yet, committed or not.
func StoredLevel(s Stores) (uint32, error) {
	first, err := s.Log.FirstIndex()
	if err != nil {
		return 0, err
	}
	last, err := s.Log.LastIndex()
	for index := last; err == nil && index >= max(first, 1); index-- {
		var l raft.Log
		if err = s.Log.GetLog(index, &l); err == nil && l.Type == raft.LogCommand {
			e, err := entry.Read(l.Data)
			return uint32(e.Level), err
		}
	}
	if err != nil {
		return 0, err
	}
	return snapshotLevel(s.Snapshots)
}

func snapshotLevel(snapshots raft.SnapshotStore) (uint32, error) {
	list, err := snapshots.List()
	if err != nil || len(list) == 0 {
		return feature.First, err
	}
	_, source, err := snapshots.Open(list[0].ID)
	if err != nil {
		return 0, err
	}
	defer source.Close()
	sections, ok := sectionsOf(source)
	if !ok {
		return 0, ErrSnapshot
	}
	head, err := ReadHead(sections)
	return head.Level, err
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
