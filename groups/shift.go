package groups

import "github.com/millrace-io/millrace/streams"

// Shift adds ms, which may be negative, to every time in the group, after its clock was set. Idle times, leases, delays, pauses and
// rate windows keep their durations, and pending entries their order. It visits every pending entry.
func (g *Group) Shift(ms int64) {
	by := shift(ms)
	g.pel = g.pel.shifted(by)
	g.ForgetGone()
	g.since, g.seen = by.of(g.since), by.of(g.seen)
	g.tally.Missed.At = by.of(g.tally.Missed.At)
	g.timeouts, g.runs, g.returns = nil, nil, nil
	g.changed(streams.MinID, streams.MaxID)
	for _, id := range g.consumerIDs() {
		c := g.consumers.getMutable(id)
		c.seen, c.active = by.of(c.seen), by.of(c.active)
	}
	if r := g.rules; r != nil {
		r.pausedUntil = by.of(r.pausedUntil)
		r.renewed = by.of(r.renewed)
		r.staleReadsUntil = by.of(r.staleReadsUntil)
		r.window = r.window.shifted(by)
	}
	if r := g.records; r != nil {
		r.offset += ms
		r.attemptsOfPending, r.attemptsOfFinished = r.attemptsOfPending.shiftedAttempts(by), r.attemptsOfFinished.shiftedAttempts(by)
	}
	if s := g.subs; s != nil {
		s.window = s.window.shifted(by)
	}
	g.editEachType(func(t *jobType) { t.unservedSince = by.of(t.unservedSince) })
}

// shift is a difference between two clocks, in ms.
type shift int64

// of converts a time. It neither changes nor produces the values that stand for "none" and "never".
func (by shift) of(ms int64) int64 {
	if ms <= 0 || ms >= parkedDue {
		return ms
	}
	return min(max(saturatingAdd(ms, int64(by)), 1), parkedDue-1)
}

func (p *pel) shifted(by shift) pel {
	to := newPEL()
	p.byID.ascend(key{}, func(r *row) bool {
		moved := *r
		moved[idTime] = ordered(by.of(unordered(r[idTime])))
		to.put(&moved)
		return true
	})
	return to
}

func (w *window) shifted(by shift) window {
	to := newWindow()
	w.ascend(key{}, func(r *row) bool {
		to.addTo(uint64(by.of(int64(r[0]))), r[1], r[2])
		return true
	})
	return to
}
