package workflow

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// ErrCorrupt is returned for blocks that ForEachBlock cannot have produced.
var ErrCorrupt = errors.New("corrupt workflow")

// The kinds of blocks, in their order; see doc.go.
const (
	blockHeader = 1 + iota
	blockDependency
	blockJob
	blockGroup
	blockRecord
	blockFlow
	blockStep
)

// block is an encoding that is being built.
type block []byte

func (b block) number(n uint64) block  { return binary.AppendUvarint(b, n) }
func (b block) id(id streams.ID) block { return b.number(id.Ms).number(id.Seq) }
func (b block) text(s string) block    { return append(b.number(uint64(len(s))), s...) }

func (b block) flags(all ...bool) block {
	bits := 0
	for i, set := range all {
		bits |= one(set) << i
	}
	return append(b, byte(bits))
}

// ForEachBlock calls fn with the snapshot encoding of the graph. fn must not retain the bytes.
func (w *Graph) ForEachBlock(fn func(block []byte) error) (err error) {
	if w.Empty() {
		return nil
	}
	var buffer block
	begin := func(kind byte) block { return append(buffer[:0], kind) }
	emit := func(b block) bool {
		buffer = b
		if err == nil {
			err = fn(b)
		}
		return err == nil
	}
	header := begin(blockHeader).number(w.nextOrder).flags(w.review.some)
	if w.review.some {
		header = header.id(w.review.from).id(w.review.to)
	}
	emit(header)
	trees.Of(w.dependencies).Scan(func(d *Dependency) bool { return emit(w.appendDependency(begin(blockDependency), d)) })
	trees.OfMap(&w.jobs).Scan(func(_ string, j *Job) bool { return emit(w.appendJob(begin(blockJob), j)) })
	trees.OfMap(&w.groups).Scan(func(name string, stats GroupStats) bool {
		return stats.DeletedAt.IsZero() || emit(begin(blockGroup).text(name).id(stats.DeletedAt))
	})
	trees.OfMap(&w.records.byName).Scan(func(name string, r record) bool {
		b := binary.AppendVarint(begin(blockRecord).text(name), r.at+w.offset)
		return emit(binary.AppendVarint(b, r.until+w.offset))
	})
	trees.OfMap(&w.flows).Scan(func(_ string, f *Flow) bool { return emit(w.appendFlow(begin(blockFlow), f)) })
	trees.Of(w.dependencies).Scan(func(d *Dependency) bool { return d.Step == nil || emit(w.appendStep(begin(blockStep), d)) })
	return err
}

func (w *Graph) appendDependency(b block, d *Dependency) block {
	position, queued := trees.Of(w.queued).Get(edge{on: d.Key})
	b = append(b.text(d.Name).text(d.Group).id(d.ID), byte(d.State)).flags(d.Dropped, d.Deleted, queued).text(d.Result)
	if queued {
		b = b.text(position.job)
	}
	return b
}

func (w *Graph) appendJob(b block, j *Job) block {
	b = b.text(j.Name).text(j.Group).number(j.order).flags(j.Always, j.forced, j.held).number(uint64(len(j.After)))
	for _, name := range j.After {
		e, _ := trees.Of(w.edges).Get(edge{on: Key{name, j.Group}, job: j.Name})
		b = append(b.text(name), byte(e.seen))
	}
	b = b.number(uint64(len(j.Fields)))
	for _, f := range j.Fields {
		b = append(b.number(uint64(len(f))), f...)
	}
	return b
}

// Loader restores a graph from the blocks of ForEachBlock. The zero value is ready to use.
type Loader struct {
	graph *Graph
	kind  byte // of the last block
}

type reader struct{ decode.Reader }

func (r *reader) id() streams.ID { return streams.ID{Ms: r.Uvarint(), Seq: r.Uvarint()} }
func (r *reader) text() string   { return string(r.Bytes()) }

func (r *reader) flags(all ...*bool) {
	bits := r.Byte()
	for i, set := range all {
		*set = bits>>i&1 == 1
	}
	r.require(bits>>len(all) == 0)
}

func (r *reader) require(valid bool) {
	if !valid {
		r.Fail()
	}
}

// AddBlock restores the next block.
func (l *Loader) AddBlock(b []byte) error {
	r := &reader{decode.Reader{Rest: b}}
	kind := r.Byte()
	if kind < l.kind || (kind == blockHeader) != (l.graph == nil) {
		return ErrCorrupt
	}
	l.kind = kind
	switch kind {
	case blockHeader:
		l.graph = New()
		l.graph.readHeader(r)
	case blockDependency:
		l.graph.readDependency(r)
	case blockJob:
		l.graph.readJob(r)
	case blockGroup:
		name, at := r.text(), r.id()
		r.require(l.graph.Group(name).Jobs > 0 && !at.IsZero())
		l.graph.SetGroupDeleted(name, at)
	case blockRecord:
		rec := record{r.text(), r.Varint(), r.Varint()}
		_, twice := trees.OfMap(&l.graph.records.byName).Get(rec.name)
		r.require(!twice && rec.until < math.MaxInt64/2)
		l.graph.records.add(rec)
	case blockFlow:
		l.graph.readFlow(r)
	case blockStep:
		l.graph.readStep(r)
	default:
		r.Fail()
	}
	if !r.Done() {
		return ErrCorrupt
	}
	return nil
}

// Finish validates the graph, and returns it. It is nil if there was no block.
func (l *Loader) Finish() (*Graph, error) {
	if l.graph == nil {
		return nil, nil
	}
	if l.graph.Empty() {
		return nil, ErrCorrupt
	}
	l.graph.finishFlows()
	return l.graph, l.graph.Check()
}

func (w *Graph) readHeader(r *reader) {
	w.nextOrder = r.Uvarint()
	r.flags(&w.review.some)
	if w.review.some {
		w.review.from, w.review.to = r.id(), r.id()
	}
}

func (w *Graph) readDependency(r *reader) {
	d := &Dependency{Key: Key{r.text(), r.text()}, ID: r.id(), State: State(r.Byte())}
	var queued bool
	r.flags(&d.Dropped, &d.Deleted, &queued)
	d.Result = r.text()
	r.require(d.State < states && w.Dependency(d.Key) == nil)
	if r.Failed {
		return
	}
	w.replaceDependency(nil, d)
	if queued {
		trees.Of(w.queued).Set(edge{on: d.Key, job: r.text()})
	}
}

func (w *Graph) readJob(r *reader) {
	j := &Job{Name: r.text(), Group: r.text(), order: r.Uvarint()}
	r.flags(&j.Always, &j.forced, &j.held)
	for n := r.Uvarint(); n > 0 && !r.Failed; n-- {
		d, seen := w.Dependency(Key{r.text(), j.Group}), outcome(r.Byte())
		if d == nil || seen > failure {
			r.Fail()
			return
		}
		_, twice := trees.Of(w.edges).Set(edge{d.Key, j.Name, seen})
		r.require(!twice)
		shared := *d
		shared.edges++
		w.replaceDependency(d, &shared)
		j.After = append(j.After, d.Name)
		j.tally(seen, 1)
		if seen == failure {
			trees.Of(w.blockers).Set(blocker{j.Name, d.Name})
		}
	}
	for n := r.Uvarint(); n > 0 && !r.Failed; n-- {
		j.Fields = append(j.Fields, append([]byte{}, r.Bytes()...))
	}
	r.require(len(j.Fields) > 0 && len(j.Fields)%2 == 0 && w.Job(j.Name) == nil)
	w.insert(j)
}
