package groups

import "github.com/millrace-io/millrace/streams"

// lookahead holds the entries that a group has examined, but not delivered. Sub-queues deliver them out of order, so the last-delivered
// ID stays at floor while Group.last advances. An entry between the two that is in neither table has been delivered, or is pending.
type lookahead struct {
	queued table // ID -> value, type
	// skipped maps the last ID of each run of entries that the filter has rejected to the first. They are examined again if the filter
	// changes before floor has passed them.
	skipped table
	floor   streams.ID // below all rows; meaningless if there are none
	// After a change of the settings, the rows from the ID at which resort is on are outdated, and are in no sub-queue.
	resort rebuild
}

// queuedType is the last column of lookahead.queued.
const queuedType = 3

func classOfQueued(r *row) class { return class{r[2], typeID(r[queuedType])} }

// classOf returns the class of a queued entry.
func (a *lookahead) classOf(id streams.ID) (class, bool) {
	r, ok := a.queued.get(new(idKey(id)))
	return classOfQueued(&r), ok
}

// rebuild is the position of a pass over IDs that takes several steps.
type rebuild struct {
	running bool
	from    streams.ID
}

func (b *rebuild) restart() { *b = rebuild{running: true} }

// pass advances the position beyond id.
func (b *rebuild) pass(id streams.ID) { b.from, b.running = id.Next() }

// awaits reports whether the pass has yet to reach id.
func (b *rebuild) awaits(id streams.ID) bool { return b.running && !id.Less(b.from) }

func newLookahead() lookahead {
	return lookahead{queued: newTable(schema{cols: 4, keys: 2}), skipped: newTable(schema{cols: 4, keys: 2})}
}

func (a *lookahead) empty() bool { return a.queued.rows == 0 && a.skipped.rows == 0 }

// oldest returns the lowest queued entry.
func (a *lookahead) oldest() (candidate, bool) {
	r, ok := a.queued.min()
	return candidate{Pending: Pending{ID: r.id(0)}, class: classOfQueued(&r), source: inLookahead}, ok
}

func (a *lookahead) has(id streams.ID) bool {
	k := idKey(id)
	if _, ok := a.queued.get(&k); ok {
		return true
	}
	run, ok := a.skipped.seek(&k)
	return ok && !id.Less(run.id(2))
}

// willDeliver reports whether an entry is queued, and will not be examined again.
func (a *lookahead) willDeliver(id streams.ID) bool {
	_, queued := a.queued.get(new(idKey(id)))
	return queued && !a.resort.awaits(id)
}

// skip records a run of rejected entries. It extends the run that ends with the previous entry, if there is one.
func (a *lookahead) skip(previous, first, last streams.ID) {
	if run, ok := a.skipped.delete(new(idKey(previous))); ok {
		first = run.id(2)
	}
	a.skipped.insert(&row{last.Ms, last.Seq, first.Ms, first.Seq})
}

// next returns the first row at or after an ID, as a range of IDs.
func (a *lookahead) next(from streams.ID) (first, last streams.ID, isRun, ok bool) {
	k := idKey(from)
	entry, isEntry := a.queued.seek(&k)
	run, isRun := a.skipped.seek(&k)
	if isRun && (!isEntry || run.id(0).Less(entry.id(0))) {
		return run.id(2), run.id(0), true, true
	}
	return entry.id(0), entry.id(0), false, isEntry
}

// maxRunsDropped limits the work of raiseFloor.
const maxRunsDropped = 8192

// raiseFloor advances the last-delivered ID over the leading runs, and over those of the given entries that no row precedes. It returns
// false if leading runs are left.
func (a *lookahead) raiseFloor(removed []streams.ID) (done bool) {
	if a.resort.running {
		return true
	}
	for range maxRunsDropped {
		first, last, isRun, ok := a.next(streams.MinID)
		if isRun {
			a.skipped.delete(new(idKey(last)))
			a.floor = last
			continue
		}
		for _, id := range removed {
			if ok && a.floor.Less(id) && id.Less(first) {
				a.floor = id
			}
		}
		return true
	}
	return false
}
