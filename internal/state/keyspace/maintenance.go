package keyspace

import (
	"cmp"
	"math"
	"slices"

	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// Some streams need periodic maintenance. A stream that remembers idempotent IDs must drop the expired ones even if no more entries
// are added, or they would use memory forever. A stream may also have scheduled entries to add, or entries that exceed their maximum
// age. So each database has a queue of such streams, ordered by the time of their next maintenance. The leader proposes the
// maintenance (Overdue) and names the streams in the log, so the queues may differ between replicas.

// maintenanceItem is a stream in the maintenance queue.
type maintenanceItem struct {
	at   int64 // Unix ms
	name string
}

func (i maintenanceItem) less(s maintenanceItem) bool {
	return i.at < s.at || i.at == s.at && i.name < s.name
}

// maintenanceGranularity is the interval in ms to which times are rounded up, so that one maintenance run serves many streams.
const maintenanceGranularity = 1000

// nextMaintenance returns when the stream next needs maintenance, or false if it needs none.
func (s *StreamValue) nextMaintenance() (ms int64, ok bool) {
	ms, ok = s.producers.NextExpiry()
	if ms > math.MaxInt64-maintenanceGranularity {
		ms = math.MaxInt64
	} else {
		ms = (ms + maintenanceGranularity - 1) / maintenanceGranularity * maintenanceGranularity
	}
	if first := s.scheduled.First(); first != nil && (!ok || first.At < ms) {
		ms, ok = max(first.At, 1), true
	}
	if at := s.nextForWorkflows(); at != 0 && (!ok || at < ms) {
		ms, ok = at, true
	}
	if s.requestedAt != 0 && (!ok || s.requestedAt < ms) {
		ms, ok = s.requestedAt, true
	}
	return ms, ok
}

// Record makes the stream remember which entry ID was added for a producer ID and idempotent ID. The record expires after the IDMP
// duration, counted from the time then (Unix ms). Like all methods below that modify the stream, it requires a stream from
// StreamForWrite or PutStream.
func (s *StreamValue) Record(pair idmp.Pair, id streams.ID, then uint64) {
	s.ProducersForWrite().RecordAt(pair, id, then)
	if at, _ := s.nextMaintenance(); s.maintenanceAt == 0 || at < s.maintenanceAt {
		s.scheduleMaintenance()
	}
}

// SetIDMP changes how many idempotent IDs the stream remembers, and for how long.
func (s *StreamValue) SetIDMP(limits idmp.Limits) {
	s.ProducersForWrite().SetLimits(limits)
	s.scheduleMaintenance()
}

// Forget drops at most limit expired idempotent IDs of a stream, and returns their number. The key must have come from GetForWrite.
func (d *DB) Forget(k *Key, now int64, limit int) int {
	s, err := k.StreamForWrite()
	if err != nil {
		return 0
	}
	n := s.producers.Forget(now, limit)
	s.scheduleMaintenance()
	return n
}

// scheduleMaintenance updates the stream's position in the maintenance queue, or removes the stream if it needs no maintenance. s must
// be writable.
func (s *StreamValue) scheduleMaintenance() {
	at, ok := s.nextMaintenance()
	s.yielded = s.yielded && ok && at <= s.maintenanceAt
	if !s.yielded {
		s.queueMaintenance(at, ok)
	}
}

// Yield ends a step of the stream's maintenance, and reports whether more is due. The stream is then
// queued after all others that are due, however old its own work is.
func (s *StreamValue) Yield(now int64) (due bool) {
	at, ok := s.nextMaintenance()
	s.yielded = ok && at <= now
	s.queueMaintenance(max(at, now), ok)
	return s.yielded
}

// queueMaintenance moves the stream to a time in the maintenance queue, or removes it unless ok is set.
func (s *StreamValue) queueMaintenance(at int64, ok bool) {
	d := s.db
	if ok && at == s.maintenanceAt {
		return
	}
	s.cancelMaintenance()
	s.maintenanceAt = 0
	d.state.noteStream(s)
	if !ok {
		return
	}
	s.maintenanceAt = at
	if d.maintenance == nil {
		d.maintenance = trees.New(maintenanceItem.less)
		d.state.maintained = append(d.state.maintained, d)
	}
	trees.Of(d.maintenance).Set(maintenanceItem{at, s.name})
}

// cancelMaintenance removes a stream from the maintenance queue. It leaves s.maintenanceAt unchanged, because a view may share s.
func (s *StreamValue) cancelMaintenance() {
	d := s.db
	if s.maintenanceAt == 0 || d.maintenance == nil {
		return
	}
	trees.Of(d.maintenance).Delete(maintenanceItem{s.maintenanceAt, s.name})
	if trees.Of(d.maintenance).Len() == 0 {
		d.clearMaintenance()
	}
}

// clearMaintenance empties the database's maintenance queue.
func (d *DB) clearMaintenance() {
	d.maintenance = nil
	st := d.state
	if i := slices.Index(st.maintained, d); i >= 0 {
		st.maintained = slices.Delete(st.maintained, i, i+1)
	}
}

// maintainSoon makes those streams of the maintenance queues due that have work.
func (st *State) maintainSoon(hasWork func(*StreamValue) bool) {
	for _, d := range slices.Clone(st.maintained) {
		for _, item := range trees.Of(d.maintenance).Items() {
			k, _ := d.Get([]byte(item.name), st.now)
			if k != nil && k.active() != nil && hasWork(k.active()) {
				s, _ := d.GetForWrite([]byte(item.name), st.now).StreamForWrite()
				s.RequestMaintenance(st.now)
			}
		}
	}
}

// NextMaintenance returns the earliest time (Unix ms) at which Overdue finds a stream, or false if no maintenance is scheduled.
func (st *State) NextMaintenance() (ms int64, ok bool) {
	for _, d := range st.maintained {
		if first, some := trees.Of(d.maintenance).Min(); some && (!ok || first.at < ms) {
			ms, ok = first.at, true
		}
	}
	return ms, ok
}

// Overdue calls fn for the streams whose maintenance is due, at most limit of them. Those that have
// waited longest come first, whatever their database. Each of them needs a call of Forget.
func (st *State) Overdue(now int64, limit int, fn func(db int, name string)) {
	type overdue struct {
		maintenanceItem
		db int
	}
	var all []overdue
	for _, d := range st.maintained {
		end := len(all) + limit
		trees.Of(d.maintenance).Scan(func(item maintenanceItem) bool {
			if item.at > now || len(all) == end {
				return false
			}
			all = append(all, overdue{item, d.index})
			return true
		})
	}
	slices.SortStableFunc(all, func(a, b overdue) int { return cmp.Compare(a.at, b.at) })
	for _, s := range all[:min(len(all), limit)] {
		fn(s.db, s.name)
	}
}

// TimedStreams returns the streams that may hold times other than their deadline and their IDs. It visits every key.
func (st *State) TimedStreams() (all []StreamName) {
	for _, d := range st.dbs {
		d.Each(func(k *Key) bool {
			if s := k.active(); s != nil && (len(s.groups) > 0 || s.maintenanceAt != 0) {
				all = append(all, StreamName{d.index, k.Name()})
			}
			return true
		})
	}
	return all
}

// ShiftTimes adds ms to the times of the stream's groups, idempotent IDs and cancellations. now is the time after the shift.
func (s *StreamValue) ShiftTimes(ms, now int64) {
	for _, g := range s.groups {
		s.GroupForWrite([]byte(g.name)).Shift(ms)
	}
	s.ProducersForWrite().Shift(ms)
	if s.workflows != nil {
		s.workflows.Shift(ms)
	}
	s.requestedAt, s.freedAt = min(s.requestedAt, now), min(s.freedAt, now)
	s.yielded, s.sweepAt = false, 0
	s.scheduleMaintenance()
}
