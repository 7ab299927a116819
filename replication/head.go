package replication

import (
	"math"

	"github.com/millrace-io/millrace/internal/state/feature"
)

// Head is the partition's header in a snapshot. It precedes the sections of the state machine.
type Head struct {
	Level uint32 // the feature level of the log
	Time  int64  // the timestamp of the last entry, in Unix ms
	Index uint64 // the index of the last entry
}

// ReadHead reads the head of a snapshot. The sections of the state machine follow.
func ReadHead(r SectionReader) (Head, error) {
	kind, body, err := nextHead(r)
	if err != nil {
		return Head{}, err
	}
	var s state
	s.level.known = math.MaxUint32
	err = s.restoreHead(kind, body)
	return Head{max(s.level.applied.Load(), feature.First), s.time, s.index}, err
}

// Write writes the head of a snapshot for a partition that no node has run yet.
func (h Head) Write(w SectionWriter) error {
	s := state{time: h.Time, index: h.Index}
	s.level.applied.Store(h.Level)
	return w.Section(s.headLocked())
}

// Later returns the head for the merge of two states: the maximum of each field.
func (h Head) Later(o Head) Head {
	return Head{max(h.Level, o.Level), max(h.Time, o.Time), max(h.Index, o.Index)}
}
