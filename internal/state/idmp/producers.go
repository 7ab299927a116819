package idmp

import (
	"math"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// Limits determine how many idempotent IDs (iids) a stream remembers, and for how long.
type Limits struct {
	Duration int // seconds
	MaxSize  int // idempotent IDs per producer
}

// DefaultLimits are Redis' defaults.
var DefaultLimits = Limits{Duration: 100, MaxSize: 100}

// Upper bounds of the limits. Redis allows at most one day and 10,000.
const (
	MaxDuration = 30 * 24 * 60 * 60
	MaxMaxSize  = 1_000_000
)

// Valid reports whether both limits are between 1 and their upper bounds.
func (l Limits) Valid() bool {
	return l.Duration >= 1 && l.Duration <= MaxDuration && l.MaxSize >= 1 && l.MaxSize <= MaxMaxSize
}

// Producers remembers the idempotent IDs (iids) that a stream's producers have used. It is not safe for concurrent use; see Clone.
type Producers struct {
	limits     Limits
	added      uint64 // idempotent IDs ever recorded
	duplicates uint64 // how often CountDuplicate was called
	tracked    *tracked
	loading    *restoreState // set between FromHeader and the last AddBlock
}

// New returns an empty Producers. The limits must be valid.
func New(limits Limits) Producers { return Producers{limits: limits} }

// Clone returns a copy-on-write copy in constant time. Afterwards, each of the two may be read or modified by its own goroutine. Clone
// also writes to p, so only the goroutine that modifies p may call it.
func (p *Producers) Clone() Producers {
	c := *p
	c.loading = nil
	if p.tracked != nil {
		c.tracked = p.tracked.clone()
	}
	return c
}

// Limits returns the limits.
func (p *Producers) Limits() Limits { return p.limits }

// SetLimits sets the limits. If they differ from the old ones, it forgets all idempotent IDs. The counters are unchanged.
func (p *Producers) SetLimits(limits Limits) {
	if limits != p.limits {
		p.limits, p.tracked = limits, nil
	}
}

// Added returns how many idempotent IDs were ever recorded.
func (p *Producers) Added() uint64 { return p.added }

// Duplicates returns how often CountDuplicate was called.
func (p *Producers) Duplicates() uint64 { return p.duplicates }

// CountDuplicate counts an entry that a producer has sent again.
func (p *Producers) CountDuplicate() { p.duplicates++ }

// PIDs returns the number of producers that have records.
func (p *Producers) PIDs() int {
	if p.tracked == nil {
		return 0
	}
	return trees.Of(p.tracked.byPID).Len()
}

// IIDs returns the number of idempotent IDs. Expired ones count until Forget removes them.
func (p *Producers) IIDs() int {
	if p.tracked == nil {
		return 0
	}
	return trees.Of(p.tracked.byIID).Len()
}

// Bytes returns the memory used by p, excluding the struct itself, in O(1).
func (p *Producers) Bytes() int64 {
	if p.tracked == nil {
		return 0
	}
	return p.tracked.bytes()
}

// Dated reports whether any idempotent ID was recorded with a time other than the timestamp in its entry's ID. The snapshot then uses
// a format that release 0.1.0 cannot read.
func (p *Producers) Dated() bool { return p.tracked != nil && p.tracked.ahead > 0 }

// Late reports whether Shift has moved a record past the timestamp in its entry's ID. The snapshot then uses a format that release
// 0.5.0 cannot read.
func (p *Producers) Late() bool { return p.tracked != nil && p.tracked.late > 0 }

// Shift adds ms, which may be negative, to the time of every record, so that each keeps its age after the clock was set.
func (p *Producers) Shift(ms int64) {
	old := p.tracked
	if old == nil {
		return
	}
	p.tracked = nil
	trees.Of(old.byPID).Scan(func(pr byPID) bool {
		pid := []byte(pr.pid)
		old.eachRecord(pr.producer, func(r record) bool {
			at := max(int64(min(r.ms(), math.MaxInt64/2))+ms, 0)
			p.put(NewPair(pid, r.iid), record{id: r.id, ahead: r.id.Ms - uint64(at)})
			return true
		})
		return true
	})
}

// Untouched reports whether p equals New(DefaultLimits).
func (p *Producers) Untouched() bool { return *p == New(DefaultLimits) }

// expiryCutoff returns the latest record time that counts as expired at now. It returns false if no record can have expired.
func (p *Producers) expiryCutoff(now int64) (ms uint64, ok bool) {
	duration := int64(p.limits.Duration) * 1000
	if now < duration {
		return 0, false
	}
	return uint64(now - duration), true
}

// Find returns the ID of the entry recorded for this pair. It returns false if there is no record, or if the record has expired at now
// (Unix ms).
func (p *Producers) Find(pair Pair, now int64) (streams.ID, bool) {
	if p.tracked == nil {
		return streams.ID{}, false
	}
	pr := p.tracked.get(pair.pid)
	if pr == nil {
		return streams.ID{}, false
	}
	r, ok := p.tracked.locate(pr, pair)
	if !ok {
		return streams.ID{}, false
	}
	if ms, some := p.expiryCutoff(now); some && r.ms() <= ms {
		return streams.ID{}, false
	}
	return r.id, true
}

// Each calls fn for each pair that Find would find at now, grouped by producer and oldest first. fn must not modify the bytes.
func (p *Producers) Each(now int64, fn func(pid, iid []byte, id streams.ID)) {
	if p.tracked == nil {
		return
	}
	trees.Of(p.tracked.byPID).Scan(func(pr byPID) bool {
		pid := []byte(pr.producer.pid)
		p.tracked.eachRecord(pr.producer, func(r record) bool {
			if id, found := p.Find(NewPair(pid, r.iid), now); found && id == r.id {
				fn(pid, r.iid, id)
			}
			return true
		})
		return true
	})
}

// Record is like RecordAt, with the retention period counted from the timestamp in the entry's ID.
func (p *Producers) Record(pair Pair, id streams.ID) { p.RecordAt(pair, id, id.Ms) }

// RecordAt records the entry ID for a producer ID and idempotent ID, in place of any earlier one. The record expires after Limits.Duration,
// counted from the time then (Unix ms) or from the timestamp in the ID, whichever is earlier. A producer with more than MaxSize
// idempotent IDs loses its oldest. The bytes of the pair are copied.
func (p *Producers) RecordAt(pair Pair, id streams.ID, then uint64) {
	p.put(pair, record{id: id, ahead: id.Ms - min(id.Ms, then)})
	p.added++
	t := p.tracked
	pr := t.get(pair.pid)
	if pr.live <= p.limits.MaxSize {
		return
	}
	for !t.pop(pr) {
		// The dropped record had been superseded and did not count against the maximum, so drop the next one too.
	}
	t.reindex(pr)
}

// put appends a record.
func (p *Producers) put(pair Pair, r record) {
	if p.tracked == nil {
		p.tracked = newTracked()
	}
	t := p.tracked
	pr := t.get(pair.pid)
	if pr == nil {
		pr = t.create(pair.pid)
	} else {
		pr = t.own(pr)
	}
	t.push(pr, pair, r)
}

// Forget drops at most limit records that have expired at now, oldest first, and returns their number. Each producer's records are
// dropped in queue order, so an expired record stays while an unexpired one precedes it. Only XIDMPRECORD can produce such an order.
func (p *Producers) Forget(now int64, limit int) (n int) {
	ms, some := p.expiryCutoff(now)
	if p.tracked == nil || !some {
		return 0
	}
	t := p.tracked
	for n < limit {
		oldest, ok := trees.Of(t.byAge).Min()
		if !ok || oldest.oldest > ms {
			break
		}
		found, _ := trees.Of(t.byPID).Get(byPID{pid: oldest.pid})
		pr := t.own(found.producer)
		for n < limit && !pr.empty() {
			if first := t.first(pr).at(pr.skip); first.ms() > ms {
				break
			}
			t.pop(pr)
			n++
		}
		t.reindex(pr)
	}
	if t.records == 0 {
		p.tracked = nil
	}
	return n
}

// NextExpiry returns the time (Unix ms) from which Forget finds an expired record, or false if there are no records.
func (p *Producers) NextExpiry() (ms int64, ok bool) {
	if p.tracked == nil {
		return 0, false
	}
	oldest, ok := trees.Of(p.tracked.byAge).Min()
	duration := int64(p.limits.Duration) * 1000
	return int64(min(oldest.oldest, uint64(math.MaxInt64-duration))) + duration, ok
}
