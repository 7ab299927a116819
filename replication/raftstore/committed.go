package raftstore

import (
	"encoding/binary"
	"slices"

	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/snapshot"
)

// The Extensions of an entry hold the commit index that the replica knew when it stored the entry. After a restart this shows which
// entries no leader may overwrite. (A cluster member always syncs its log.)

// MarkCommitted sets the function that returns the commit index. From then on, its result is stored with each new entry.
func (l *Log) MarkCommitted(upto func() uint64) { l.committed = upto }

// commitExtension returns the Extensions for entries that are about to be stored.
func (l *Log) commitExtension() []byte {
	if l.committed == nil {
		return nil
	}
	return binary.AppendUvarint(nil, l.committed())
}

// Committed returns the commit index recorded in the last log entry, or 0 if none is recorded.
func (l *Log) Committed() uint64 {
	var last log.Entry
	if err := l.group.Entry(l.group.End(), &last); err != nil {
		return 0
	}
	upto, n := binary.Uvarint(last.Extensions)
	if n <= 0 || upto > last.Index {
		return 0
	}
	return upto
}

// Term returns the term of an entry that is in the log, or is the last entry of a snapshot.
func (l *Log) Term(index uint64) (term uint64, known bool) {
	if term, err := l.group.Term(index); err == nil {
		return term, true
	}
	for _, info := range l.snapshots.store.Candidates() {
		if info.Index == index {
			return info.Term, true
		}
	}
	return l.snapshots.store.LostTerm(index)
}

// Differs reports whether this replica is known to have an entry at index with a different term.
func (l *Log) Differs(index, term uint64) bool {
	if has, known := l.Term(index); known {
		return has != term
	}
	// The entry may be compacted. Terms never decrease along a log.
	return slices.ContainsFunc(l.snapshots.store.Candidates(), func(s snapshot.Info) bool { return index < s.Index && term > s.Term })
}
