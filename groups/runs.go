package groups

import "github.com/millrace-io/millrace/streams"

// runs remembers when the attempts began whose delivery times a heartbeat has replaced. Like timeouts,
// it is only for monitoring: after a snapshot is restored, an attempt counts from its last heartbeat.
type runs struct {
	byID   table // ID -> start
	byTime table // start, ID
}

func (r *runs) clone() *runs {
	if r == nil {
		return nil
	}
	return &runs{r.byID.clone(), r.byTime.clone()}
}

// end forgets an attempt, and returns its row.
func (r *runs) end(id streams.ID) (old row, ok bool) {
	if r == nil || r.byID.rows == 0 {
		return old, false
	}
	if old, ok = r.byID.delete(new(idKey(id))); ok {
		r.byTime.delete(&key{old[2], id.Ms, id.Seq})
	}
	return old, ok
}

// Heartbeat restarts the timeout of an entry in flight, whose attempt continues.
func Heartbeat(g *Group, p Pending, now int64) {
	if g.runs == nil {
		g.runs = &runs{newTable(schema{cols: 3, keys: 2}), newTable(schema{cols: 3, keys: 3})}
	}
	start := ordered(p.Time)
	if old, ok := g.runs.end(p.ID); ok {
		start = old[2]
	}
	p.Time = now
	g.Put(p)
	g.runs.byID.insert(&row{p.ID.Ms, p.ID.Seq, start})
	g.runs.byTime.insert(&row{start, p.ID.Ms, p.ID.Seq})
}

// LongestRun returns the job in flight of a work queue whose attempt began first, and when, in Unix ms.
// The attempt may have timed out.
func LongestRun(g *Group) (p Pending, began int64, ok bool) {
	if g.owned() == 0 || !g.policy.Queue() {
		return p, 0, false
	}
	oldest, _ := g.pel.byTime.seek(&key{1})
	id, start := oldest.id(timeMs), oldest[0]
	if g.runs != nil {
		if first, any := g.runs.byTime.min(); any && first[0] < start {
			id, start = first.id(1), first[0]
		}
	}
	p, ok = g.Get(id)
	return p, unordered(start), ok
}
