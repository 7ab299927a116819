package workflow

import (
	"github.com/millrace-io/millrace/internal/state/trees"
	"iter"
)

// A job that is cancelled before it has an entry has no record in a group. Its record here keeps the name
// taken, so that adding it again does not revive it. A step needs no such record.

// maxRecordBytes limits the records of a stream. It is part of the replicated behavior.
const maxRecordBytes = 64 << 20

type record struct {
	name      string
	at, until int64 // in Unix ms, less Graph.offset
}

func (r record) size() int64 { return int64(recordOverhead + len(r.name)) }

type records struct {
	byName trees.Map[record]
	byEnd  *trees.Tree[record]
	bytes  int64
}

func newRecords() records {
	return records{byEnd: trees.New(func(a, b record) bool { return a.until < b.until || a.until == b.until && a.name < b.name })}
}

func (rs *records) clone() records {
	return records{*trees.CopyMap(&rs.byName), trees.Copy(rs.byEnd), rs.bytes}
}

func (rs *records) add(r record) {
	trees.OfMap(&rs.byName).Set(r.name, r)
	trees.Of(rs.byEnd).Set(r)
	rs.bytes += r.size()
}

// Record records that a job was cancelled. At the limit, it drops the records that end first.
func (w *Graph) Record(name, group string, h Host) {
	h.Changed(name)
	if w.Step(name) != nil {
		return
	}

	w.Forget(name)
	now, until := h.Cancellation(group)
	w.records.add(record{name, now - w.offset, until - w.offset})
	for w.records.bytes > maxRecordBytes {
		w.forgetFirst()
	}
}

// CancelledAt returns when a job was cancelled, if its record has not expired.
func (w *Graph) CancelledAt(name string, now int64) (at int64, ok bool) {
	if w == nil {
		return 0, false
	}
	r, ok := trees.OfMap(&w.records.byName).Get(name)
	return r.at + w.offset, ok && now < r.until+w.offset
}

// CancelledNames yields the names that have a record, in byte order from a name.
func (w *Graph) CancelledNames(from string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if w != nil {
			trees.OfMap(&w.records.byName).Ascend(from, func(name string, _ record) bool { return yield(name) })
		}
	}
}

// Forget removes the record of a name, if there is one.
func (w *Graph) Forget(name string) {
	if r, ok := trees.OfMap(&w.records.byName).Delete(name); ok {
		trees.Of(w.records.byEnd).Delete(r)
		w.records.bytes -= r.size()
	}
}

func (w *Graph) forgetFirst() {
	first, _ := trees.Of(w.records.byEnd).Min()
	w.Forget(first.name)
}

// NextExpiry returns when the first record ends, in Unix ms, or 0 if there is none.
func (w *Graph) NextExpiry() int64 {
	if w == nil || w.records.bytes == 0 {
		return 0
	}
	first, _ := trees.Of(w.records.byEnd).Min()
	return max(first.until+w.offset, 1)
}

// Expire drops at most limit records that have ended, and returns their number.
func (w *Graph) Expire(now int64, limit int) (dropped int) {
	for ; dropped < limit && w.records.bytes > 0 && w.NextExpiry() <= now; dropped++ {
		w.forgetFirst()
	}
	return dropped
}
