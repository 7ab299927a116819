package groups

import (
	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// jobNames maps the name of a schedule to the latest job that it has added. The zero value is empty.
type jobNames struct {
	byName *trees.Map[streams.ID]
	byID   details
	// next is where the search for the names of jobs that have vanished without a record continues.
	next streams.ID
}

// namesChecked is how many names are checked for each new one. More than one keeps the share of unused names bounded.
const namesChecked = 3

func (n *jobNames) clone() jobNames {
	if n.byName == nil {
		return jobNames{}
	}
	return jobNames{trees.CopyMap(n.byName), n.byID.clone(), n.next}
}

func (n *jobNames) set(name string, id streams.ID) (size int64) {
	n.delete(id) // XSETID lets a stream repeat an ID
	if n.byName == nil {
		n.byName = new(trees.Map[streams.ID])
	}
	if earlier, ok := trees.OfMap(n.byName).Set(name, id); ok {
		n.byID.delete(earlier)
	}
	return n.byID.set(detail{id: id, text: name, hasText: true})
}

func (n *jobNames) delete(id streams.ID) {
	if n.byName == nil {
		return
	}
	if d := n.byID.get(id); d.hasText {
		trees.OfMap(n.byName).Delete(d.text)
		n.byID.delete(id)
	}
	if n.byID.len() == 0 {
		*n = jobNames{}
	}
}

// NameJob records which entry of s a schedule has just added. The group must have Policy.History.
func (g *Group) NameJob(s *streams.Stream, name string, id streams.ID) {
	r := g.editRecords()
	r.added += r.names.set(name, id)
	for range namesChecked {
		named, ok := r.names.byID.seek(r.names.next)
		if !ok {
			r.names.next = streams.MinID
			return
		}
		r.names.next, _ = named.Next()
		if g.vanished(s, named) {
			r.names.delete(named)
		}
	}
}

// vanished reports whether a job is certainly unknown. It reads no entry.
func (g *Group) vanished(s *streams.Stream, id streams.ID) bool {
	_, pending := g.Get(id)
	_, finished := g.records.finished.get(new(idKey(id)))
	return !pending && !finished && (g.passed(id) || s.Len() == 0 || id.Less(s.FirstID()))
}

// NamedJob returns the latest job that a schedule has added, if the group still knows it.
func (g *Group) NamedJob(name string) (id streams.ID, ok bool) {
	if g.records == nil || g.records.names.byName == nil {
		return id, false
	}
	return trees.OfMap(g.records.names.byName).Get(name)
}

// ForgetName reverses NameJob.
func (g *Group) ForgetName(name string) {
	if id, ok := g.NamedJob(name); ok {
		g.records.names.delete(id)
	}
}
