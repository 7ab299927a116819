package keyspace

import (
	"math"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/trees"
)

// LowestBacklog is MaxBacklog when memory is scarcest.
const LowestBacklog = 512

// MaxBacklog is 0, unless the leader has logged that its memory is scarce. It is then the number of
// existing entries above which a stream or a group waits before it indexes them.
func (st *State) MaxBacklog() int { return st.maxBacklog }

// MaxBacklog is State.MaxBacklog.
func (v *View) MaxBacklog() int { return v.maxBacklog }

// SetMaxBacklog sets MaxBacklog.
func (st *State) SetMaxBacklog(entries int) {
	st.maxBacklog = entries
	st.changed = true
	if st.level >= feature.TextsFirst {
		st.maintainSoon((*StreamValue).dependsOnMemory)
	}
}

// dependsOnMemory reports whether a stream has work that depends on MaxBacklog. It then has records
// that expire, or waits for memory, so it is in the maintenance queue.
func (s *StreamValue) dependsOnMemory() bool {
	limits := s.RecordLimits()
	exceeds := func(g *heldGroup) bool { return g.group.NextRecordExpiry(limits) == 1 }
	return s.workflows.HasReady() || slices.ContainsFunc(s.groups, exceeds)
}

// RecordLimits returns what limits the records of the stream's groups. The stream must not be that of a View.
func (s *StreamValue) RecordLimits() groups.RecordLimits {
	st := s.db.state
	textsFirst := st.level >= feature.TextsFirst
	return groups.RecordLimits{Shards: s.Shards(), TextsFirst: textsFirst, Scarce: textsFirst && st.maxBacklog > 0}
}

func (rs *restorer) scarce(body []byte) error {
	st, d := rs.st, decode.Reader{Rest: body}
	named := trees.OfMap(&st.users).Len() + trees.OfMap(&st.scripts).Len() + trees.OfMap(&st.libraries.sources).Len()
	entries := d.Uvarint()
	switch {
	case st.maxBacklog > 0 || named > 0 || rs.db != nil:
		return errOrder
	case !d.Done() || entries == 0 || entries > math.MaxInt32:
		return errMalformed
	}
	st.maxBacklog = int(entries)
	return nil
}
