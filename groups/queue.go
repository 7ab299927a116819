package groups

import (
	"math"
	"unsafe"

	"github.com/millrace-io/millrace/streams"
)

// A queue group is a consumer group that acts as a work queue: it delivers new entries, and also redelivers unacknowledged ones. The
// commands decide what happens to an entry; the group stores the XQ.SET settings and finds the next entry for a reader.

// Policy controls how a group treats delivered entries. The zero value describes a plain consumer group.
type Policy struct {
	// AckWait is how long an entry may stay in flight after its delivery or the last XQ.TOUCH, in ms, before it can be redelivered to
	// another reader. 0 means no limit.
	AckWait int64
	// BackoffFirst is the redelivery delay after an entry's first failure, in ms. Each further failure doubles the delay, up to
	// BackoffLongest.
	BackoffFirst, BackoffLongest int64
	// An entry that has been delivered Deliveries times goes to the dead-letter stream DeadLetters. 0 means no limit.
	Deliveries  int64
	DeadLetters string
	// MaxInFlight is the maximum number of pending entries assigned to consumers. 0 means no limit.
	MaxInFlight int64
	// If Ordered is set, entries with the same value in the field OrderBy are delivered one at a time, in ID order.
	Ordered bool
	OrderBy string
	// ConsumerIdle is how long a consumer without pending entries may be idle before it is deleted, in ms. 0 means no limit. GroupIdle
	// is how long all consumers may be idle before the group is deleted.
	ConsumerIdle, GroupIdle int64
	// History is how long a work queue keeps the records of finished jobs, in ms. HistoryBytes limits all of its records; 0 means
	// DefaultHistoryBytes.
	History, HistoryBytes int64

	// The fields below are delivery rules, which a Step applies. Zero disables a rule. All but Filter need AckWait.

	// Filter holds the field and the pattern of each FILTER, each prefixed with its length (uvarint).
	Filter string
	// If Fair is set, the values of the field FairBy are served in turn. If Prioritized is set, the highest number in the field
	// PriorityBy is served first. At most one of Ordered, Fair and Prioritized is set.
	Fair, Prioritized  bool
	FairBy, PriorityBy string
	Batch              int64 // the maximum number of entries with one value of OrderBy in a read
	KeyLimit           int64 // the maximum number of entries in flight for each value of FairBy
	Rate, KeyRate      Rate  // for the group, and for each value
	Expire             int64 // the age at which an entry that is not in flight becomes a dead letter, in ms
	Exclusive          bool  // one consumer receives all entries
}

// Queue reports whether the group is a work queue, which redelivers entries that are not acknowledged within AckWait.
func (p *Policy) Queue() bool { return p != nil && p.AckWait > 0 }

// filterCopies approximates the memory of a filter with its compiled forms, as a multiple of its encoding.
const filterCopies = 8

// bytes returns the memory used by the policy.
func (p *Policy) bytes() int64 {
	if p == nil {
		return 0
	}
	return int64(unsafe.Sizeof(*p)) + int64(len(p.DeadLetters)+len(p.OrderBy)+len(p.FairBy)+len(p.PriorityBy)+filterCopies*len(p.Filter))
}

// UsedUp reports whether an entry that was delivered count times has reached the delivery limit.
func (p *Policy) UsedUp(count int64) bool {
	return p != nil && p.Deliveries > 0 && count >= p.Deliveries
}

// Tally holds a group's cumulative counters.
type Tally struct {
	Deliveries   uint64 // includes redeliveries
	Redeliveries uint64 // deliveries of entries that were already pending
	Acked        uint64
	Dead         uint64 // dead-lettered entries
	Expired      uint64 // the subset of Dead that EXPIRE has caused
	Skipped      uint64 // entries that the filter has rejected
	Epoch        uint64 // how often a consumer has become the owner, with EXCLUSIVE
	Missed       Missed
}

// Tally returns the counters, which the commands update.
func (g *Group) Tally() *Tally { return &g.tally }

var plain Policy

// Policy returns the group's policy. The caller must not change it.
func (g *Group) Policy() *Policy {
	if g.policy == nil {
		return &plain
	}
	return g.policy
}

// SetPolicy sets the group's policy. If ORDERBY changes, all entries that wait for another entry become deliverable. Upgraded Rules
// then apply the new order to the pending entries too.
func (g *Group) SetPolicy(p Policy) {
	was := g.Policy()
	if !p.Queue() {
		g.dropAborted()
	}
	_, sorts := p.SortedBy()
	keepsTypes := g.subs.typed() && p.allowsTypes()
	sorted := !p.SortsLike(was) || keepsTypes != g.subs.typed()
	if sorted {
		g.subs.discard()
		if sorts || keepsTypes {
			g.subs = newSubqueues(g)
		}
		if keepsTypes {
			g.subs.lanes = newLanes()
		}
	}
	g.policy = &p
	if p == plain {
		g.policy = nil
	}
	if p.GroupIdle == 0 {
		g.seen = 0
	}
	g.reconfigureRecords()
	g.changed(streams.MinID, streams.MaxID)
	if g.rules != nil || p.NeedsRules() {
		g.EnableRules().reconfigure(was, sorted)
	}
}

// Room returns how many more entries may be in flight before MaxInFlight is reached.
func (g *Group) Room() int64 {
	if g.policy == nil || g.policy.MaxInFlight == 0 {
		return math.MaxInt64
	}
	return max(0, g.policy.MaxInFlight-int64(g.owned()))
}

// InFlight returns the number of pending entries that are assigned to a consumer.
func (g *Group) InFlight() int { return g.owned() }

// Released returns the number of pending entries that were released for redelivery and are available to the next reader.
func (g *Group) Released() int { return g.nacked - g.pel.held.rows }

// HeldAt returns the number of delayed entries that are not yet due at now, excluding parked ones and those that wait for another
// entry with the same ORDERBY value.
func (g *Group) HeldAt(now int64) int {
	n := g.pel.held.rows - g.Waiting() - g.Parked()
	if n == 0 {
		return 0
	}
	g.pel.held.ascend(key{}, func(r *row) bool {
		if unordered(r[0]) > now {
			return false
		}
		n--
		return true
	})
	return n
}

// NextDue returns the pending entry to deliver to the next reader of a work queue at now: the first entry that was released, or whose
// delay has ended, or that has been in flight for AckWait. The first two cases apply only below MaxInFlight. began is when the current
// leader took over. AckWait counts from that time at the earliest, so that an outage is not mistaken for an unresponsive consumer.
func (g *Group) NextDue(now, began int64) (p Pending, ok bool) {
	var at row
	found := false
	first := func(t *table, from key, limit uint64) {
		t.ascend(from, func(r *row) bool {
			at, found = *r, r[0] <= limit
			return false
		})
	}
	if g.nacked > 0 && g.Room() > 0 {
		first(&g.pel.byTime, key{}, 0)
		if !found && g.pel.held.rows > 0 {
			first(&g.pel.held, key{}, ordered(min(now, parkedDue-1)))
		}
	}
	if cutoff := now - g.Policy().AckWait; !found && began <= cutoff && g.owned() > 0 && g.since <= cutoff {
		first(&g.pel.byTime, key{1}, ordered(cutoff))
	}
	if !found {
		return p, false
	}
	k := key{at[timeMs], at[timeSeq]}
	r, ok := g.pel.byID.get(&k)
	return r.pending(), ok
}

// AscendDue calls fn for the entries whose delay or AckWait has ended, in the order of NextDue,
// until fn returns false. It ignores the group's capacity and leader changes.
func (g *Group) AscendDue(now int64, fn func(Pending) bool) {
	more := true
	visit := func(t *table, from key, limit uint64) {
		t.ascend(from, func(r *row) bool {
			if !more || r[0] > limit {
				return false
			}
			p, _ := g.Get(r.id(timeMs))
			more = fn(p)
			return more
		})
	}
	visit(&g.pel.byTime, key{}, 0)
	visit(&g.pel.held, key{}, ordered(min(now, parkedDue-1)))
	visit(&g.pel.byTime, key{1}, ordered(now-g.Policy().AckWait))
}

// NextDueAt returns when NextDue will return an entry if the group is not modified, in Unix ms; 0 means immediately. It returns false
// if no entry will become due by time alone.
func (g *Group) NextDueAt(began int64) (at int64, ok bool) {
	if g.nacked > 0 && g.Room() > 0 {
		if g.nacked > g.pel.held.rows {
			return 0, true
		}
		at, ok = g.NextHeld()
	}
	if oldest, any := g.OldestDelivery(); any {
		if timeout := saturatingAdd(max(oldest, began), g.Policy().AckWait); !ok || timeout < at {
			at, ok = timeout, true
		}
	}
	return at, ok
}

// Holds reports whether any entry is held back from delivery, by a delay or by ORDERBY.
func (g *Group) Holds() bool { return g.pel.held.rows > 0 }

// NextHeld returns the earliest time at which a delayed entry becomes due, in Unix ms.
func (g *Group) NextHeld() (due int64, ok bool) {
	r, ok := g.pel.held.min()
	return unordered(r[0]), ok && unordered(r[0]) < parkedDue
}

// NextHeldAfter is like NextHeld, but ignores the entries that are due at the given time.
func (g *Group) NextHeldAfter(now int64) (due int64, ok bool) {
	r, ok := g.pel.held.seek(&key{ordered(now + 1)})
	return unordered(r[0]), ok && unordered(r[0]) < parkedDue
}

// Backoff returns the redelivery delay after an entry's count-th delivery has failed, in ms. The delay doubles with each failure, plus
// up to 20% jitter, so that entries that failed together are not redelivered together.
func (p *Policy) Backoff(id streams.ID, count int64) int64 {
	delay := p.BackoffFirst
	for n := int64(1); n < count && delay > 0 && delay < p.BackoffLongest; n++ {
		delay *= 2
	}
	delay = min(delay, p.BackoffLongest)
	return delay + Jitter(id, count)%(delay/5+1)
}

// Jitter returns a non-negative pseudo-random number that is the same on every replica.
func Jitter(id streams.ID, count int64) int64 {
	n := id.Ms*0x9e3779b97f4a7c15 ^ id.Seq<<32 ^ uint64(count)
	n = (n ^ n>>30) * 0xbf58476d1ce4e5b9
	n = (n ^ n>>27) * 0x94d049bb133111eb
	return int64((n ^ n>>31) >> 1)
}
