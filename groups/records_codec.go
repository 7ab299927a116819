package groups

import (
	"errors"
	"math"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/streams"
)

// Kinds of blocks in formatRecords, in the order in which they are written.
const (
	abortedBlock = turnsBlock + 1 + iota
	finishedBlock
	pendingDetailsBlock
	finishedDetailsBlock
	namesBlock
	pendingAttemptsBlock // from formatAttempts on
	finishedAttemptsBlock
	startedBlock // from formatTypes on
)

// count returns the number of items in the blocks of the records.
func (r *records) count() uint64 {
	if r == nil {
		return 0
	}
	n := r.aborted.rows + r.finished.rows + r.started.rows
	for _, ds := range r.allDetails() {
		n += ds.len()
	}
	return uint64(n)
}

// allDetails returns the sets in the order of their blocks.
func (r *records) allDetails() [5]*details {
	return [...]*details{&r.ofPending, &r.ofFinished, &r.names.byID, &r.attemptsOfPending, &r.attemptsOfFinished}
}

func (r *records) appendHeader(b []byte) []byte {
	count := r.count()
	if count == 0 {
		return append(b, 0)
	}
	return appendFields(b, []any{&count, &r.names.next.Ms, &r.names.next.Seq})
}

// readRecordsHeader returns the number of items that follow in blocks.
func (g *Group) readRecordsHeader(d *decode.Reader) (count uint64) {
	count = d.Uvarint()
	if count > 0 {
		g.editRecords().names.next = streams.ID{Ms: d.Uvarint(), Seq: d.Uvarint()}
	}
	if p := g.Policy(); !p.Queue() && (count > 0 || p.History|p.HistoryBytes != 0) {
		d.Fail()
	}
	return count
}

func (d *detail) fields() []any {
	return []any{&d.id.Ms, &d.id.Seq, &d.err, &d.hasText, &d.text, &d.attempts, &d.deadID.Ms, &d.deadID.Seq, &d.redrivenAs.Ms, &d.redrivenAs.Seq}
}

func (r *records) eachBlock(fn func(block []byte) error) error {
	if r == nil {
		return nil
	}
	if err := eachBlock(abortedBlock, &r.aborted, r.aborted.appendDeltas, fn); err != nil {
		return err
	}
	if err := eachBlock(finishedBlock, &r.finished, r.appendTimed(&r.finished, finishedTime), fn); err != nil {
		return err
	}
	for i, ds := range r.allDetails() {
		if err := ds.eachBlock(byte(pendingDetailsBlock+i), fn); err != nil {
			return err
		}
	}
	return eachBlock(startedBlock, &r.started, r.appendTimed(&r.started, startedTime), fn)
}

// appendTimed returns the function that encodes the rows of a table, with the offset added to its times.
func (r *records) appendTimed(t *table, timeColumn int) func(b []byte, job, before *row) []byte {
	return func(b []byte, job, before *row) []byte {
		shifted := *job
		if *before == (row{}) { // the offset cancels out in the later deltas
			shifted[timeColumn] += uint64(r.offset)
		}
		return t.appendDeltas(b, &shifted, before)
	}
}

func (ds *details) eachBlock(kind byte, fn func(block []byte) error) (err error) {
	b := []byte{kind}
	ds.ascend(streams.MinID, func(d *detail) bool {
		b = appendFields(b, d.fields())
		if len(b) >= textBlockEnd {
			err = fn(b)
			b = b[:1]
		}
		return err == nil
	})
	if err != nil || len(b) == 1 {
		return err
	}
	return fn(b)
}

// addRecords restores a block of records. The pending entries must already be restored.
func (g *Group) addRecords(kind byte, d *decode.Reader) error {
	l, r := g.load, g.records
	for next := (row{}); len(d.Rest) > 0; l.records-- {
		var item detail
		switch kind {
		case abortedBlock:
			r.aborted.readDeltas(d, &next)
		case finishedBlock:
			r.finished.readDeltas(d, &next)
		case startedBlock:
			r.started.readDeltas(d, &next)
		default:
			readFields(d, item.fields())
			next[idMs], next[idSeq] = item.id.Ms, item.id.Seq
		}
		k := idKey(next.id(idMs))
		ascends := kind > l.lastKind || kind == l.lastKind && k.compare(&l.lastKey) > 0
		if d.Failed || l.records == 0 || !ascends || !g.validRecord(kind, &next, &item) {
			return corrupt("record of %v in a block of kind %d", next.id(idMs), kind)
		}
		l.lastKind, l.lastKey = kind, k
		g.addRecord(kind, &next, item)
	}
	return nil
}

// validRecord verifies invariant 14 for one item.
func (g *Group) validRecord(kind byte, job *row, d *detail) bool {
	id, history := job.id(idMs), g.Policy().History > 0
	p, pending := g.Get(id)
	unfinished := pending && !g.Aborted(id)
	if kind == pendingAttemptsBlock || kind == finishedAttemptsBlock {
		if _, ok := attemptsIn(d.text); !ok || *d != (detail{id: id, text: d.text}) {
			return false
		}
	}
	switch kind {
	case abortedBlock:
		return p.Owner != NoOwner
	case finishedBlock:
		state := job[finishedState] &^ textDropped
		return history && !unfinished && state >= uint64(JobDone) && state <= uint64(JobCancelled) && job[finishedOwner] <= math.MaxUint32
	case startedBlock:
		return history && (pending || HasFinished(g, id)) && g.types.isType(job[startedType])
	case pendingDetailsBlock, pendingAttemptsBlock:
		return unfinished && *d != detail{id: id}
	case finishedDetailsBlock, finishedAttemptsBlock:
		_, finished := g.records.finished.get(new(idKey(id)))
		return finished && *d != detail{id: id}
	}
	_, taken := g.NamedJob(d.text)
	return kind == namesBlock && history && !taken && *d == detail{id: id, text: d.text, hasText: true}
}

func (g *Group) addRecord(kind byte, job *row, d detail) {
	switch r := g.records; kind {
	case startedBlock:
		g.addStart(job)
	case abortedBlock:
		r.aborted.insert(job)
	case finishedBlock:
		r.addFinished(job)
	case finishedDetailsBlock:
		r.replaceOutcome(d)
	case namesBlock:
		r.names.Set(d.text, d.id)
	default:
		r.allDetails()[kind-pendingDetailsBlock].set(d)
	}
}

// checkRecords verifies that the records could be restored.
func (g *Group) checkRecords() error {
	r := g.records
	if r == nil {
		return nil
	}
	restored := Group{pel: g.pel, policy: g.policy, load: &loader{records: r.count()}}
	restored.editRecords()
	if g.types != nil {
		restored.types = new(*g.types)
		restored.types.shared = true
	}
	err := r.eachBlock(func(b []byte) error { return restored.addRecords(b[0], &decode.Reader{Rest: b[1:]}) })
	if err == nil && (restored.records.size() != r.size() || r.byTime[0].rows+r.byTime[1].rows+r.byTime[2].rows != r.finished.rows) {
		return errors.New("invariant 8: the records are miscounted")
	}
	if err == nil && restored.records.textCounts() != r.textCounts() {
		return errors.New("invariant 8: the texts of the records are miscounted")
	}
	return err
}

func (r *records) textCounts() [5]int64 {
	results, errs := r.textsOf(JobDone), r.textsOf(JobDead)
	return [...]int64{int64(results.byTime.rows), results.bytes, int64(errs.byTime.rows), errs.bytes, int64(r.droppedTexts)}
}
