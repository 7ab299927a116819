package raftstore

import (
	"encoding/binary"

	"github.com/millrace-io/millrace/storage/log"
)

// The extensions of an entry say how far its replica knew the log to be committed when it stored the entry.
// After a restart this shows which entries no leader may replace. (A member of a cluster always syncs.)

// MarkCommitted sets the function that returns how far the log is committed. From now on each new entry stores
// its result.
func (l *Log) MarkCommitted(upto func() uint64) { l.committed = upto }

// mark returns the extensions for entries that are about to be stored.
func (l *Log) mark() []byte {
	if l.committed == nil {
		return nil
	}
	return binary.AppendUvarint(nil, l.committed())
}

// Committed returns how far the log is committed by its last entry; 0: the entry does not say.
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

// Term returns the term of an entry that the log has, or at which a snapshot ends.
func (l *Log) Term(index uint64) (term uint64, known bool) {
	if term, err := l.group.Term(index); err == nil {
		return term, true
	}
	for _, info := range l.snapshots.store.List() {
		if info.Index == index {
			return info.Term, true
		}
	}
	return 0, false
}

// Differs reports whether the log has an entry of another term at an index.
func (l *Log) Differs(index, term uint64) bool {
	has, err := l.group.Term(index)
	return err == nil && has != term
}
