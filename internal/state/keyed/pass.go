package keyed

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

const (
	// minPause is the time between two passes, in ms. Each keptPerMs entries that a pass has visited
	// in vain add a millisecond, so that a long backlog costs a few percent of a core.
	minPause  = 500
	keptPerMs = 100
	// pollEvery is the time after which a pass that was held back is repeated, in ms. Changes of the
	// stream request earlier ones.
	pollEvery = 60_000
)

// pass is the position of a visit to the entries of the ledger that may have to go.
type pass struct {
	running    bool
	from, last streams.ID
	repeats    bool  // it has taken several steps, between which entries were added or removed
	kept       int64 // entries that it has visited and left
	due        int64 // when time alone gives the next pass work; 0 for never
	holder     holder

	ended, pause int64 // of the previous pass
	lastHolder   holder
}

// holder is the name of a group, if any.
type holder struct {
	name string
	set  bool
}

// exclude ends the pass before a new entry, whose ID may be below that of a deleted one (invariant 4).
func (p *pass) exclude(id streams.ID) {
	if p.running && !p.last.Less(id) {
		p.last, _ = id.Prev()
	}
}

// pauses reports whether it is too early for a step. The clock may have been stepped back.
func (p *pass) pauses(now int64) bool {
	return !p.running && p.ended <= now && now-p.ended < p.pause
}

func (p *pass) wakeAt(at int64) {
	if p.due == 0 || at < p.due {
		p.due = at
	}
}

// Need is what a stream's groups still need of an entry.
type Need uint8

// The needs.
const (
	Unneeded Need = iota
	Needed
	NeededFromHere // all later entries are needed too
)

// Step is a bounded part of a pass.
type Step struct {
	Stream *streams.Stream
	Now    int64
	Budget Budget
	// Need reports whether an entry must stay, or a job is still open, and which group is the cause.
	Need func(streams.ID) (need Need, group string)
	// NeedCost is what a call of Need adds to the cost of an entry.
	NeedCost int
	// LastTombstone is set by Compact: the last of its results that was a tombstone, and its key's latest entry.
	LastTombstone streams.ID

	blockEnd streams.ID // of the last cold block that was charged
}

// run calls visit for the next entries of the pass that are in a range of states, until it returns
// false. It returns when the next step is due, or 0 for never.
func (x *Index) run(st *Step, low, high state, visit func(place, entry) (more bool)) (next int64) {
	p := &x.pass
	if _, any := x.ledger.seek(streams.MinID, low, high); !any {
		*p = pass{}
		return 0
	}
	if p.pauses(st.Now) {
		return p.ended + p.pause
	}
	continues, before := p.running, x.ledger.counts
	if !continues {
		*p = pass{running: true, last: st.Stream.LastID(), lastHolder: p.lastHolder}
	}
	for more := true; more; {
		if !st.Budget.left() {
			p.repeats = p.repeats || x.ledger.counts != before
			x.added = st.Stream.EntriesAdded() - st.Budget.unpaid()
			return st.Now
		}
		at, ok := x.ledger.seek(p.from, low, high)
		if !ok || p.last.Less(x.ledger.at(at).id) {
			break
		}
		e := x.ledger.at(at)
		st.Budget.spend(1)
		p.from, more = e.id.Next()
		more = visit(at, e) && more
	}
	return p.end(st.Now, p.repeats || continues && p.last != st.Stream.LastID())
}

func (p *pass) end(now int64, repeats bool) (next int64) {
	if repeats {
		p.wakeAt(now)
	}
	due := p.due
	*p = pass{ended: now, pause: minPause + p.kept/keptPerMs, lastHolder: p.holder}
	if due == 0 {
		return 0
	}
	return max(due, now+p.pause)
}

func (st *Step) need(id streams.ID) (Need, string) {
	st.Budget.units -= st.NeedCost
	return st.Need(id)
}

// CloseJobs closes the next jobs that are not needed. It returns when to call it again, or 0 if only
// a change of the stream can close more.
func (x *Index) CloseJobs(st *Step) (next int64) {
	return x.run(st, latest, latest, func(at place, e entry) bool {
		need, _ := st.need(e.id)
		if need == Unneeded {
			x.ledger.remove(at)
		} else {
			x.pass.kept++
		}
		return need != NeededFromHere
	})
}

// Compact removes the next entries that may be deleted from the index, and returns their IDs in
// ascending order. The caller must delete them. next is as for CloseJobs.
func (x *Index) Compact(st *Step) (deleted []streams.ID, next int64) {
	next = x.run(st, tombstone, held, func(at place, e entry) bool {
		if e.state == tombstone || e.state == ripe && secondsOf(st.Now) < e.tag { // the clock was stepped back
			x.ripen(at, e, st.Now)
			return true
		}
		if due := x.dueAt(e); st.Now < due {
			x.pass.wakeAt(due)
			x.pass.kept++
			return e.state == ripe // later replaced entries are younger
		}
		need, group := st.need(e.id)
		if need != Unneeded || st.Stream.Lost(e.id, streams.PackIDs) {
			x.keep(at, e, st.Now, holder{group, need != Unneeded})
			return need != NeededFromHere
		}
		st.chargeBlock(e.id)
		x.ledger.remove(at)
		deleted = append(deleted, e.id)
		if e.state == ripe {
			st.LastTombstone = e.id
		}
		return true
	})
	return deleted, next
}

// ripen starts the delay of a tombstone, unless an earlier entry of its key is left.
func (x *Index) ripen(at place, e entry, now int64) {
	x.pass.kept++
	if e.state == tombstone && x.ledger.holds(e.tag) {
		return
	}
	e.state, e.tag = ripe, secondsOf(now)
	x.ledger.set(at, ripe)
	x.ledger.setTag(at, e.tag)
	x.pass.wakeAt(x.dueAt(e))
}

// keep leaves an entry that is due for a later pass.
func (x *Index) keep(at place, e entry, now int64, by holder) {
	if e.state == replaced {
		x.ledger.set(at, held)
	}
	if !x.pass.holder.set {
		x.pass.holder = by
	}
	x.pass.kept++
	x.pass.wakeAt(now + pollEvery)
}

// secondsOf rounds a time up.
func secondsOf(ms int64) uint32 { return uint32(min((ms+999)/1000, math.MaxUint32)) }

// dueAt returns from when on a replaced entry or a ripe tombstone may be deleted.
func (x *Index) dueAt(e entry) int64 {
	since := e.id.Ms
	if e.state == ripe {
		since = max(since, uint64(e.tag)*1000)
	}
	return int64(min(min(since, math.MaxInt64)+uint64(x.delay()), math.MaxInt64))
}

// chargeBlock charges for the cold block of an entry, and reports whether that is a new one.
func (st *Step) chargeBlock(id streams.ID) bool {
	if !st.blockEnd.Less(id) || st.Stream.LastPacked().Less(id) {
		return false
	}
	blocks := st.Stream.PacksBetween(id, id)
	if len(blocks) == 0 {
		return false
	}
	st.blockEnd = blocks[0].Last
	st.Budget.units -= costBlock
	return true
}

// PrefetchCompact reads the cold IDs that deleting the result of Compact would. It changes nothing.
func (x *Index) PrefetchCompact(st *Step) {
	from, more := x.pass.from, !x.pass.pauses(st.Now)
	for more && st.Budget.left() {
		at, ok := x.ledger.seek(from, tombstone, held)
		if !ok || st.Stream.LastPacked().Less(x.ledger.at(at).id) {
			return
		}
		e := x.ledger.at(at)
		st.Budget.spend(1)
		from, more = e.id.Next()
		more = x.prefetch(st, e) && more
	}
}

func (x *Index) prefetch(st *Step, e entry) (more bool) {
	if e.state == tombstone {
		return true
	}
	if st.Now+minPause < x.dueAt(e) { // the step runs a little later
		return e.state == ripe
	}
	need, _ := st.need(e.id)
	if need == Unneeded && !st.Stream.Lost(e.id, streams.PackIDs) && st.chargeBlock(e.id) {
		st.Stream.Has(e.id)
	}
	return need != NeededFromHere
}
