package keyspace

import (
	"math"
	"slices"

	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// A look is a planned check of a stream. A stream that remembers idempotent IDs must drop the
// expired ones even when no entries are added any more; else they would take memory for ever. A
// stream may also have entries to add later, or entries that grow too old. So each database has a
// tree of such streams, by the time of their next look. The leader proposes the look (Overdue) and
// names the streams in the log, so the trees may differ between replicas.

// look is a planned look at a stream, an item of that tree.
type look struct {
	at   int64 // Unix ms
	name string
}

func (r look) less(s look) bool {
	return r.at < s.at || r.at == s.at && r.name < s.name
}

// lookEvery is the number of ms to whose multiples times are rounded up, so that one look serves
// many streams.
const lookEvery = 1000

// lookAt returns when the stream needs its next look; false when it needs none.
func (s *StreamValue) lookAt() (ms int64, ok bool) {
	ms, ok = s.producers.NextExpiry()
	if ms > math.MaxInt64-lookEvery {
		ms = math.MaxInt64
	} else {
		ms = (ms + lookEvery - 1) / lookEvery * lookEvery
	}
	if first := s.scheduled.First(); first != nil && (!ok || first.At < ms) {
		ms, ok = max(first.At, 1), true
	}
	if s.planned != 0 && (!ok || s.planned < ms) {
		ms, ok = s.planned, true
	}
	return ms, ok
}

// Record makes the stream remember the pair and its entry, for the time that idmp gives it from then
// on. This method and all below that change the stream need a stream from StreamForWrite or
// PutStream.
func (s *StreamValue) Record(pair idmp.Pair, id streams.ID, then uint64) {
	s.ProducersForWrite().RecordAt(pair, id, then)
	if at, _ := s.lookAt(); s.lookedAt == 0 || at < s.lookedAt {
		s.planLook()
	}
}

// SetIDMP changes the stream's limits for producers.
func (s *StreamValue) SetIDMP(limits idmp.Limits) {
	s.ProducersForWrite().SetLimits(limits)
	s.planLook()
}

// Forget makes a stream drop at most limit expired iids, and returns how many it has dropped. The
// key must have come from GetForWrite.
func (d *DB) Forget(k *Key, now int64, limit int) int {
	s, err := k.StreamForWrite()
	if err != nil {
		return 0
	}
	n := s.producers.Forget(now, limit)
	s.planLook()
	return n
}

// planLook puts a stream into its place in the tree, or takes it out when it needs no look. The
// caller must be allowed to change s.
func (s *StreamValue) planLook() {
	d := s.db
	at, ok := s.lookAt()
	if ok && at == s.lookedAt {
		return
	}
	s.cancelLook()
	s.lookedAt = 0
	d.state.noteStream(s)
	if !ok {
		return
	}
	s.lookedAt = at
	if d.looks == nil {
		d.looks = trees.New(look.less)
		d.state.looking = append(d.state.looking, d)
	}
	trees.Of(d.looks).Set(look{at, s.name})
}

// cancelLook takes a stream out of the tree. It leaves s.lookedAt alone, as a view may see
// s.
func (s *StreamValue) cancelLook() {
	d := s.db
	if s.lookedAt == 0 || d.looks == nil {
		return
	}
	trees.Of(d.looks).Delete(look{s.lookedAt, s.name})
	if trees.Of(d.looks).Len() == 0 {
		d.cancelLooks()
	}
}

// cancelLooks empties the tree.
func (d *DB) cancelLooks() {
	d.looks = nil
	st := d.state
	if i := slices.Index(st.looking, d); i >= 0 {
		st.looking = slices.Delete(st.looking, i, i+1)
	}
}

// NextLook returns the earliest time (Unix ms) at which Overdue finds a stream; false when no look
// is planned.
func (st *State) NextLook() (ms int64, ok bool) {
	for _, d := range st.looking {
		if first, some := trees.Of(d.looks).Min(); some && (!ok || first.at < ms) {
			ms, ok = first.at, true
		}
	}
	return ms, ok
}

// Overdue calls fn with at most limit streams whose look is due. They need a Forget.
func (st *State) Overdue(now int64, limit int, fn func(db int, name string)) {
	for _, d := range st.looking {
		trees.Of(d.looks).Scan(func(r look) bool {
			if r.at > now || limit == 0 {
				return false
			}
			limit--
			fn(d.index, r.name)
			return true
		})
	}
}
