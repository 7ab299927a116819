package groups

import (
	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
	"iter"
)

// JobNames maps the name of a schedule to the latest job that it has added. A stream has one for its
// unfinished jobs, and a group with Policy.History has another. The zero value is empty.
type JobNames struct {
	byName *trees.Map[streams.ID]
	byID   details
	// next is where the search for unused names continues.
	next streams.ID
}

// NamesChecked is how many names are checked for each new one. More than one keeps the share of unused names bounded.
const NamesChecked = 3

// Clone returns a copy-on-write copy.
func (n *JobNames) Clone() JobNames {
	if n.byName == nil {
		return JobNames{}
	}
	return JobNames{trees.CopyMap(n.byName), n.byID.clone(), n.next}
}

// Rewound returns the names, for reading, as if no search had begun.
func (n *JobNames) Rewound() *JobNames { return &JobNames{byName: n.byName, byID: n.byID} }

// Len returns the number of names.
func (n *JobNames) Len() int { return n.byID.len() }

// Bytes returns the memory that the names use.
func (n *JobNames) Bytes() int64 { return n.byID.bytes }

// Get returns the job with a name.
func (n *JobNames) Get(name string) (id streams.ID, ok bool) {
	if n.byName == nil {
		return id, false
	}
	return trees.OfMap(n.byName).Get(name)
}

// From yields the names in byte order, from one.
func (n *JobNames) From(first string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if n.byName != nil {
			trees.OfMap(n.byName).Ascend(first, func(name string, _ streams.ID) bool { return yield(name) })
		}
	}
}

// Has reports whether a job has a name.
func (n *JobNames) Has(id streams.ID) bool { return n.byName != nil && n.byID.get(id).hasText }

// Of returns the name of a job.
func (n *JobNames) Of(id streams.ID) (name string, ok bool) {
	if !n.Has(id) {
		return "", false
	}
	return n.byID.get(id).text, true
}

// Set moves a name to a job, and returns the size of its record.
func (n *JobNames) Set(name string, id streams.ID) (size int64) {
	n.delete(id) // XSETID lets a stream repeat an ID
	if n.byName == nil {
		n.byName = new(trees.Map[streams.ID])
	}
	if earlier, ok := trees.OfMap(n.byName).Set(name, id); ok {
		n.byID.delete(earlier)
	}
	return n.byID.set(detail{id: id, text: name, hasText: true})
}

// Forget removes a name.
func (n *JobNames) Forget(name string) {
	if id, ok := n.Get(name); ok {
		n.delete(id)
	}
}

func (n *JobNames) delete(id streams.ID) {
	if n.byName == nil {
		return
	}
	if d := n.byID.get(id); d.hasText {
		trees.OfMap(n.byName).Delete(d.text)
		n.byID.delete(id)
	}
	if n.byID.len() == 0 {
		*n = JobNames{}
	}
}

// advance returns the next job of the search. At the end it returns false, and starts over.
func (n *JobNames) advance() (id streams.ID, ok bool) {
	id, ok = n.byID.seek(n.next)
	n.next = streams.MinID
	if ok {
		n.next, _ = id.Next()
	}
	return id, ok
}

// Prune removes up to limit names for which drop returns true, and returns their number. It begins with
// the oldest. From the first that stays, it continues its last search until checks more have stayed.
func (n *JobNames) Prune(limit, checks int, drop func(name string, id streams.ID) bool) (dropped int) {
	dropsAt := func(id streams.ID) bool {
		if !drop(n.byID.get(id).text, id) {
			return false
		}
		n.delete(id)
		dropped++
		return true
	}
	for dropped < limit {
		if oldest, ok := n.byID.seek(streams.MinID); !ok || !dropsAt(oldest) {
			break
		}
	}
	for dropped < limit && checks > 0 && n.Len() > 0 {
		if id, ok := n.advance(); !ok || !dropsAt(id) {
			checks--
		}
	}
	return dropped
}

// ForEachBlock calls fn with the encoding of each name, by ID. fn must not retain the bytes.
func (n *JobNames) ForEachBlock(fn func(block []byte) error) (err error) {
	var b []byte
	n.byID.ascend(streams.MinID, func(d *detail) bool {
		first := b == nil
		b = appendFields(b[:0], []any{&d.id.Ms, &d.id.Seq, &d.text})
		if first {
			b = appendFields(b, []any{&n.next.Ms, &n.next.Seq})
		}
		err = fn(b)
		return err == nil
	})
	return err
}

// AddBlock restores a block of ForEachBlock.
func (n *JobNames) AddBlock(b []byte) error {
	d := &decode.Reader{Rest: b}
	var id streams.ID
	var name string
	readFields(d, []any{&id.Ms, &id.Seq, &name})
	if n.Len() == 0 {
		readFields(d, []any{&n.next.Ms, &n.next.Seq})
	}
	_, taken := n.Get(name)
	if _, unordered := n.byID.seek(id); !d.Done() || taken || unordered {
		return corrupt("name of job %v", id)
	}
	n.Set(name, id)
	return nil
}

// NameJob records which entry of s a schedule has added. The group must have Policy.History.
func (g *Group) NameJob(s *streams.Stream, name string, id streams.ID) {
	r := g.editRecords()
	r.added += r.names.Set(name, id)
	for range NamesChecked {
		named, ok := r.names.advance()
		if !ok {
			return
		}
		if g.vanished(s, named) {
			r.names.delete(named)
		}
	}
}

// vanished reports whether a job is certainly unknown. It reads no entry.
func (g *Group) vanished(s *streams.Stream, id streams.ID) bool {
	return !HasFinished(g, id) && !MayRun(g, s, id)
}

// MayRun reports whether a job is pending, or may still be delivered. It reads no entry.
func MayRun(g *Group, s *streams.Stream, id streams.ID) bool {
	_, pending := g.Get(id)
	return pending || !g.passed(id) && s.Len() > 0 && !id.Less(s.FirstID())
}

// HasFinished reports whether a group has the record of a finished job.
func HasFinished(g *Group, id streams.ID) (ok bool) {
	if g.records != nil {
		_, ok = g.records.finished.get(new(idKey(id)))
	}
	return ok
}

// NamedJob returns the latest job that a schedule has added, if the group still knows it.
func (g *Group) NamedJob(name string) (id streams.ID, ok bool) {
	if g.records == nil {
		return id, false
	}
	return g.records.names.Get(name)
}

// NamesOf returns the names in a group's history, for reading. g may be nil.
func NamesOf(g *Group) *JobNames {
	if g == nil || g.records == nil {
		return new(JobNames)
	}
	return &g.records.names
}

// ForgetName reverses NameJob.
func (g *Group) ForgetName(name string) {
	if g.records != nil {
		g.records.names.Forget(name)
	}
}
