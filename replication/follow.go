package replication

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// A following partition is a partition of a standby: its node reads the log from another cluster's archive. Entries keep their index
// and term, and the stores contain what Raft would have written. The partition serves reads from its local state and rejects
// everything else.
//
// The methods in this file must be called from a single goroutine. Store and Follow are separate because the node applies entries only
// up to a consistent cut of all partitions, and a promotion discards the entries after the last such cut.

// ErrDiverged is wrapped by the error of a standby partition that cannot apply the primary's log to its current state. Reseed replaces
// that state.
var ErrDiverged = errors.New("the replica cannot continue from its current state")

// Follower lets a replica apply the archived log of another cluster instead of following a Raft leader. It also freezes the replica's
// state for a demotion, and creates the log entries of a promotion.
type Follower struct {
	p *Partition
}

// Follows reports whether the partition is a standby that applies another cluster's log.
func (p *Partition) Follows() bool { return p.follows.Load() }

// OpenFollowing opens a standby partition and applies its log up to an index. It stops before an entry that depends on another
// partition; Follow resumes there.
func (fw *Follower) OpenFollowing(ctx context.Context, s Stores, upto uint64) error {
	fw.p.stores = s
	fw.p.follows.Store(true)
	if err := fw.p.skipper.load(); err != nil {
		return fmt.Errorf("partition %s: %w", fw.p.ID, err)
	}
	if fw.p.Applied() == 0 { // otherwise it has inherited another replica's state; see Succeed
		if _, err := fw.p.applier.replay(ctx, upto); err != nil && !errors.As(err, new(unreadable)) { // Follow returns that error again
			return fmt.Errorf("partition %s: %w", fw.p.ID, err)
		}
	}
	if fw.p.Solo != nil {
		fw.p.Solo.add(fw.p)
	}
	fw.p.ready.Store(true)
	return nil
}

// Store appends consecutive entries to the log, skipping those that the log already has. An entry with a conflicting term replaces the
// stored entry and all entries after it.
func (fw *Follower) Store(entries []LogEntry) error {
	end, err := fw.p.stores.Log.LastIndex()
	if err != nil {
		return err
	}
	applied := fw.p.Applied()
	for end = max(end, applied); len(entries) > 0 && entries[0].Index <= end; entries = entries[1:] {
		e := &entries[0]
		if term, err := fw.p.TermAt(e.Index); err != nil || term == e.Term {
			continue
		}
		if e.Index <= applied {
			return fmt.Errorf("%w: partition %s has applied a different entry at index %d", ErrDiverged, fw.p.ID, e.Index)
		}
		if err := fw.dropFrom(e.Index); err != nil {
			return err
		}
		end = e.Index - 1
		break
	}
	if len(entries) == 0 {
		return nil
	}
	if entries[0].Index != end+1 {
		return fmt.Errorf("%w: partition %s is missing log entries %d to %d", ErrDiverged, fw.p.ID, end+1, entries[0].Index-1)
	}
	if err := fw.p.stores.Stable.SetUint64([]byte(keyTerm), entries[len(entries)-1].Term); err != nil { // the stored term never decreases
		return err
	}
	if fw.p.skipper.expect(entries) {
		if err := fw.p.skipper.save(firstHalt{}); err != nil {
			return err
		}
	}
	return fw.append(entries)
}

func (fw *Follower) dropFrom(index uint64) error {
	last, err := fw.p.stores.Log.LastIndex()
	if err != nil {
		return err
	}
	fw.p.skipper.forgetFrom(index)
	return fw.p.stores.Log.DeleteRange(index, last)
}

// append writes entries in batches of the size that a leader would send.
func (fw *Follower) append(entries []LogEntry) error {
	var portion []*raft.Log
	bytes := 0
	for i := range entries {
		portion, bytes = append(portion, entries[i].raft()), bytes+len(entries[i].Data)+entryOverhead
		if bytes < maxEntryBytes && i < len(entries)-1 {
			continue
		}
		if err := fw.p.stores.Log.StoreLogs(portion); err != nil {
			return err
		}
		portion, bytes = portion[:0], 0
	}
	return nil
}

// Follow applies the log up to an index.
func (fw *Follower) Follow(ctx context.Context, upto uint64) error {
	err := fw.p.state.halted // only this goroutine changes it
	if err == nil {
		err = eachLog(fw.p.stores.Log, fw.p.Applied()+1, upto, func(l *raft.Log) error { return errors.Join(fw.p.applier.applyOwn(l), ctx.Err()) })
		fw.p.applier.scratch.reqs = nil // the decoded requests would keep the log's buffers in memory
	}
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: %w", ErrDiverged, err)
	}
	return err
}

// Reseed replaces the state with the sections produced by write, in the format of Checkpoint.Write. They become the only snapshot. The
// caller must empty the stores first, and afterwards make the log continue after index.
func (fw *Follower) Reseed(index, term uint64, write func(SectionWriter) error) error {
	if err := seed(fw.p.stores.Snapshots, index, term, raft.Configuration{}, write); err != nil {
		return err
	}
	fw.p.skipper.forgetFrom(0)
	fw.p.group.fromLog.Store(nil)
	fw.p.comparison.own.Store(nil)
	err := fw.p.state.reseed(fw.p.stores.Snapshots)
	fw.p.waits.serveReady(fw.p.waits.everyKey())
	fw.p.Flush()
	return err
}

func (s *state) reseed(from raft.SnapshotStore) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.startLevelLocked()
	_, s.halted = s.restoreNewestLocked(from)
	s.configured = 0
	s.published.Store(s.index)
	return s.halted
}

// Replay is a state to which entries are applied without being stored. It is not safe for concurrent use.
type Replay struct{ p *Partition }

// NewReplay returns a state that is restored from the sections of a snapshot, or is empty if from is nil. Canceling ctx aborts any
// wait for another partition.
func NewReplay(ctx context.Context, sm StateMachine, o Options, from SectionReader) (*Replay, error) {
	o.Flush, o.Fatal = func() {}, func(error) {} // there are no clients, and Apply returns the error
	p := New(sm, o)
	context.AfterFunc(ctx, p.End)
	if from == nil {
		return &Replay{p}, nil
	}
	err := p.state.restoreSections(from)
	p.state.published.Store(p.state.index)
	return &Replay{p}, err
}

// Expect must receive all entries up to the next recovery point before Apply receives the first,
// because an entry can discard earlier ones.
func (r *Replay) Expect(e LogEntry) { r.p.skipper.expect([]LogEntry{e}) }

// Apply applies the next entry.
func (r *Replay) Apply(e LogEntry) error { return r.p.applier.applyOwn(e.raft()) }

// Moment returns a checkpoint of the state. It can be written even after ctx is canceled.
func (r *Replay) Moment() (Checkpoint, error) {
	m, err := r.p.Checkpoint()
	if err == nil {
		m.s.stop = nil
	}
	return m, err
}
