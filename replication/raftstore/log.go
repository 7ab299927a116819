package raftstore

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/snapshot"
)

// Log is Raft's log store for one group of the node's log.
type Log struct {
	group     *log.Group
	snapshots *Snapshots
	batch     []log.Entry   // entries of the current append; Raft appends from one goroutine
	committed func() uint64 // returns the commit index; may be nil
}

// NewLog returns the log store of the group to which these snapshots belong.
func NewLog(s *Snapshots) *Log { return &Log{group: s.group, snapshots: s} }

// FirstIndex implements raft.LogStore.
func (l *Log) FirstIndex() (uint64, error) { return l.group.FirstIndex(), nil }

// LastIndex implements raft.LogStore. If a snapshot has replaced the whole log, the log still reports its old end as long as those
// bytes exist. If the newest snapshot turns out to be corrupt, the state is rebuilt from the previous snapshot and those bytes.
func (l *Log) LastIndex() (uint64, error) {
	end := l.group.End()
	if _, err := l.group.Term(end); err != nil {
		return 0, nil
	}
	return end, nil
}

// GetLog implements raft.LogStore.
func (l *Log) GetLog(index uint64, to *raft.Log) error {
	if index == 1 && l.group.FirstIndex() != 1 {
		return raft.ErrLogNotFound // makes Raft send a snapshot to a follower that needs the whole log, even if the bytes still exist
	}
	if l.snapshots.supersedes(index) {
		return raft.ErrLogNotFound
	}
	var e log.Entry
	if err := l.group.Entry(index, &e); err != nil {
		if errors.Is(err, log.ErrNotFound) {
			return raft.ErrLogNotFound
		}
		return err
	}
	*to = raft.Log{
		Index: e.Index, Term: e.Term, Type: raft.LogType(e.Type), Data: e.Data,
	}
	if e.AppendedAt != 0 {
		to.AppendedAt = time.Unix(0, e.AppendedAt)
	}
	return nil
}

// Each visits the entries in an index range, in order. visit must not retain an entry or its bytes.
func (l *Log) Each(from, to uint64, visit func(*raft.Log) error) error {
	return l.group.EachAhead(from, to, func(e *log.Entry) error {
		return visit(&raft.Log{Index: e.Index, Term: e.Term, Type: raft.LogType(e.Type), Data: e.Data})
	})
}

// StoreLog implements raft.LogStore.
func (l *Log) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore. It writes the data to the disk from Raft's own slices, without a copy.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	l.batch = l.batch[:0]
	extension := l.commitExtension()
	for _, e := range entries {
		entry := entryOf(e)
		entry.Extensions = extension
		l.batch = append(l.batch, entry)
	}
	err := l.group.Append(l.batch)
	clear(l.batch)
	return err
}

// DeleteRange implements raft.LogStore. Raft calls it in two cases: to compact the entries that a snapshot covers, and to truncate an
// uncommitted suffix. Such a suffix is always after every snapshot.
func (l *Log) DeleteRange(first, last uint64) error {
	if list := l.snapshots.store.Candidates(); len(list) > 0 && first <= list[0].Index {
		return l.compact(last, list[0])
	}
	if last < l.group.LastIndex() {
		return fmt.Errorf("delete entries %d to %d: they are in the middle of the log", first, last)
	}
	return l.group.TruncateBack(first)
}

// compact discards the entries that a snapshot covers, and none after it. If the log does not lead up to the snapshot, the snapshot
// came from a leader, and the whole log is discarded.
func (l *Log) compact(upto uint64, newest snapshot.Info) error {
	if leadsUpTo(l.group, newest.Index, newest.Term) {
		return l.group.TruncateFront(min(upto, newest.Index))
	}
	return l.group.Reset(newest.Index, newest.Term)
}

// leadsUpTo reports whether the log has the entry with that index and term, or has already compacted that index.
func leadsUpTo(g *log.Group, index, term uint64) bool {
	if index > g.End() {
		return false
	}
	has, err := g.Term(index)
	return err != nil || has == term
}
