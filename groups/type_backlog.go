package groups

// RunnableByType calls fn, in the order of the names, with the part of Runnable that has each type. It counts
// only the jobs that the group has sorted by type. The types share the group's limits, so the sum can exceed Runnable.
func RunnableByType(g *Group, now int64, fn func(jobType string, runnable int64)) {
	if !g.subs.typed() || g.policy.Exclusive {
		return
	}

	due, allowed := g.dueByType(now), g.rules.Allowance(now)
	for _, id := range g.types.byName {
		t := &g.types.byID[id]
		ready := int64(t.ready + due[id])
		if g.rules.rebuilding() { // the turns are outdated, and differ after a restore
			ready = int64(t.queued + t.pending - t.inFlight)
		}
		ready = min(ready, g.Room())

		n := int64(t.inFlight) + min(ready, allowed)
		if ready > 0 && !g.rules.Paused(now) {
			n = max(n, 1) // as in Runnable
		}
		fn(t.name, n)
	}
}

// dueByType counts the entries whose delay has ended, and that no read has released yet.
func (g *Group) dueByType(now int64) map[typeID]int {
	due := map[typeID]int{}
	g.pel.held.ascend(key{}, func(r *row) bool {
		if unordered(r[0]) > now {
			return false
		}
		c, _, _ := g.subs.classOf(r.id(timeMs))
		due[c.jobType]++
		return true
	})
	return due
}

// noteUnserved starts the clock of each type that has a turn. While the whole group is held back, it stops
// all of them, because no reader could receive a job.
func (r *Rules) noteUnserved(now int64) {
	if !r.g.subs.typed() {
		return
	}

	heldBack := r.Allowance(now) == 0 || r.g.Room() == 0 || r.g.policy.Exclusive
	for _, id := range r.g.types.byName {
		switch t := r.g.types.byID[id]; {
		case heldBack && t.unservedSince != 0:
			r.g.editType(id).unservedSince = 0
		case !heldBack && t.unservedSince == 0 && t.turns > 0:
			r.g.editType(id).unservedSince = now
		}
	}
}

// UnservedType returns the type whose runnable jobs have had no delivery for longest, and since when, in Unix ms.
// It may differ between replicas.
func UnservedType(g *Group) (jobType string, since int64, ok bool) {
	if !g.subs.typed() {
		return "", 0, false
	}
	for _, id := range g.types.byName {
		if t := &g.types.byID[id]; t.unservedSince != 0 && (!ok || t.unservedSince < since) {
			jobType, since, ok = t.name, t.unservedSince, true
		}
	}
	return jobType, since, ok
}
