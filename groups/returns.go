package groups

import "github.com/millrace-io/millrace/streams"

// returns follows one job that workers return with an error but without using an attempt, as they do
// with a type that they do not know. It is immutable and, like timeouts, only for monitoring.
type returns struct {
	id          streams.ID
	count       int64 // the job's delivery count, which only a real attempt changes
	first, last int64 // Unix ms
}

// circlesAfter is how long a job must have been returned to be reported, in ms. A rolling deployment takes less.
const circlesAfter = 5 * 60_000

// NoteReturn records that a job was released with an error, a delay, and its former delivery count.
func NoteReturn(g *Group, id streams.ID, now int64) {
	p, _ := g.Get(id)
	followed, delayed := g.returns.job(g)
	switch {
	case followed.ID == id:
		g.returns = &returns{id, p.Count, g.returns.first, now}
	case !delayed:
		g.returns = &returns{id, p.Count, now, now}
	}
}

// job returns the followed job if it awaits its next delivery without having used an attempt.
func (r *returns) job(g *Group) (Pending, bool) {
	if r == nil {
		return Pending{}, false
	}
	p, _ := g.Get(r.id)
	attempts := p.Count
	if p.Owner != NoOwner {
		attempts--
	}
	if p.ID != r.id || attempts != r.count || p.Parked() {
		return Pending{}, false
	}
	return p, true
}

// Circling returns a job that workers have kept returning for minutes, and its last error. It may differ between replicas.
func Circling(g *Group) (id streams.ID, err string, ok bool) {
	p, ok := g.returns.job(g)
	if !ok || p.Owner != NoOwner || g.returns.last-g.returns.first < circlesAfter {
		return id, "", false
	}
	return p.ID, g.detailOf(p.ID).err, true
}
