package groups

import (
	"encoding/binary"
	"math"

	"github.com/millrace-io/millrace/internal/state/decode"
)

// NeedsLevel4 reports whether a group has state that release 0.3.0 cannot read.
func NeedsLevel4(g *Group) bool {
	return g.rules != nil || g.tally.Skipped|g.tally.Expired|g.tally.Epoch != 0 || NeedsLevel5(g)
}

// NeedsLevel5 reports whether a group has state that release 0.4.0 cannot read.
func NeedsLevel5(g *Group) bool { return g.rules.isUpgraded() || g.Parked() > 0 }

// Kinds of blocks in formatRules, in the order in which they are written. The other tables are derived from them.
const (
	queuedBlock = valuesBlock + 1 + iota
	skippedBlock
	windowBlock
	expirableBlock
	redrivenBlock
	flagsBlock
	keyWindowBlock
	turnsBlock
)

// fields returns the fields of the header that follow if the group has Rules. rows is the number of rows in their blocks.
func (r *Rules) fields(rows *uint64, version byte) []any {
	a := &r.ahead
	all := []any{
		rows, &r.pausedUntil, &r.owner, &r.renewed, &a.floor.Ms, &a.floor.Seq,
		&a.resort.running, &a.resort.from.Ms, &a.resort.from.Seq, &r.reindex.running, &r.reindex.from.Ms, &r.reindex.from.Seq,
	}
	if s := r.g.subs; s != nil {
		all = append(all, &s.nextTurn, &s.recheckFrom)
	}
	if version >= formatUpgraded {
		all = append(all, &r.upgraded, &r.requeue.running, &r.requeue.from.Ms, &r.requeue.from.Seq, &r.barrier.Ms, &r.barrier.Seq, &r.staleReadsUntil)
	}
	return all
}

func appendFields(b []byte, fields []any) []byte {
	for _, f := range fields {
		n, text := uint64(0), ""
		switch f := f.(type) {
		case *uint64:
			n = *f
		case *int64:
			n = uint64(*f)
		case *ConsumerID:
			n = uint64(*f)
		case *string:
			n, text = uint64(len(*f)), *f
		case *bool:
			if *f {
				n = 1
			}
		}
		b = append(binary.AppendUvarint(b, n), text...)
	}
	return b
}

func readFields(d *decode.Reader, fields []any) {
	for _, f := range fields {
		n, limit := d.Uvarint(), uint64(math.MaxUint64)
		switch f := f.(type) {
		case *uint64:
			*f = n
		case *int64:
			*f, limit = int64(n), math.MaxInt64
		case *ConsumerID:
			*f, limit = ConsumerID(n), math.MaxUint32
		case *string:
			*f = string(d.Take(n))
		case *bool:
			*f, limit = n == 1, 1
		}
		if n > limit {
			d.Fail()
		}
	}
}

// stored returns the tables that a snapshot contains, in the order of the kinds of their blocks.
func (r *Rules) stored(version byte) []*table {
	all := r.tables()
	if s := r.g.subs; s != nil {
		return append(all[:], &s.values, &s.window.table, s.turnsByClass(version))
	}
	return all[:]
}

// storedColumns returns the columns of a table that its blocks have. Earlier versions lack the type.
func storedColumns(kind, version byte, t *table) schema {
	columns := t.schema
	if version < formatTypes && (kind == queuedBlock || kind == flagsBlock) {
		columns.cols--
	}
	return columns
}

// turnsByClass returns a table of each sub-queue's value, from formatTypes on its type, and its turn. It is
// empty while the group is being restored.
func (s *subqueues) turnsByClass(version byte) *table {
	t := newTable(schema{cols: 2, keys: 1})
	if version >= formatTypes {
		t = newTable(schema{cols: 3, keys: 2})
	}
	if s.g.load == nil {
		s.ascendWithLanes(func(q *subqueue) bool {
			r := row{q.value, uint64(q.jobType)}
			r[t.keys] = q.turn
			t.insert(&r)
			return true
		})
	}
	return &t
}

// turnIn decodes a row of turnsByClass.
func (l *loader) turnIn(r *row) (value, jobType, turn uint64) {
	if l.version < formatTypes {
		return r[0], 0, r[1]
	}
	return r[0], r[1], r[2]
}

func (r *Rules) appendHeader(b []byte, version byte) []byte {
	if r == nil {
		return b
	}
	rows := uint64(0)
	for _, t := range r.stored(version) {
		rows += uint64(t.rows)
	}
	return appendFields(b, r.fields(&rows, version))
}

func (r *Rules) eachBlock(fn func(block []byte) error) error {
	version := r.g.format()
	for i, t := range r.stored(version) {
		kind := byte(queuedBlock + i)
		if err := eachBlock(kind, t, storedColumns(kind, version, t).appendDeltas, fn); err != nil {
			return err
		}
	}
	return nil
}

// addBlock restores a block that eachBlock has written. The pending entries must already be restored.
func (r *Rules) addBlock(kind byte, d *decode.Reader) error {
	l, tables := r.g.load, r.stored(r.g.load.version)
	if kind < max(queuedBlock, l.lastKind) || int(kind-queuedBlock) >= len(tables) {
		return corrupt("block of kind %d", kind)
	}
	t := tables[kind-queuedBlock]
	for next := (row{}); len(d.Rest) > 0; l.ruleRows-- {
		storedColumns(kind, l.version, t).readDeltas(d, &next)
		k := t.keyOf(&next)
		if d.Failed || l.ruleRows == 0 || kind == l.lastKind && k.compare(&l.lastKey) <= 0 || !r.validRow(kind, &next) {
			return corrupt("row %v in a block of kind %d", next, kind)
		}
		l.lastKind, l.lastKey = kind, k
		r.addRow(kind, t, &next)
	}
	return nil
}

func (r *Rules) validRow(kind byte, next *row) bool {
	id := next.id(0)
	p, pending := r.g.Get(id)
	switch kind {
	case queuedBlock:
		validType := r.validType(next[queuedType]) || (r.ahead.resort.awaits(id) && r.g.types.isType(next[queuedType]))
		return r.ahead.floor.Less(id) && !r.g.last.Less(id) && next[2] <= maxValue && !pending && validType
	case skippedBlock:
		previous, _ := r.ahead.skipped.max()
		queued, any := r.ahead.queued.seek(new(idKey(next.id(2))))
		inOrder := r.ahead.floor.Less(next.id(2)) && previous.id(0).Less(next.id(2)) && !id.Less(next.id(2)) && !r.g.last.Less(id)
		return inOrder && (!any || id.Less(queued.id(0)))
	case windowBlock, keyWindowBlock:
		return next[0] <= math.MaxInt64 && next[1] <= maxValue && next[2] <= math.MaxUint32
	case expirableBlock:
		return pending && p.Owner == NoOwner && r.g.Policy().Expire > 0
	case redrivenBlock:
		_, expires := r.expirable.get(new(idKey(id)))
		return !expires
	case flagsBlock:
		flags := next[3]
		validFlags := flags <= follower|returned|suspect && (flags < suspect || r.upgraded) && (flags&follower == 0 || p.Owner != NoOwner)
		return pending && next[2] <= maxValue && validFlags && r.validType(next[valuesType])
	}

	s := r.g.subs
	value, jobType, turn := r.g.load.turnIn(next)
	_, taken := s.turns.get(&key{turn})
	validLane := jobType == 0 || (r.validType(jobType) && !s.ordered(value))
	return value <= maxValue && validLane && !taken && turn&(1<<rankShift-1) < s.nextTurn
}

// validType reports whether a sub-queue can have an entry with the type in a column.
func (r *Rules) validType(column uint64) bool {
	return column == 0 || (r.g.subs.typed() && r.g.types.isType(column))
}

func (r *Rules) addRow(kind byte, t *table, next *row) {
	s := r.g.subs
	switch kind {
	case flagsBlock:
		p, _ := r.g.Get(next.id(0))
		of := class{next[2], typeID(next[valuesType])}
		if p.Parked() {
			s.countPending(of.jobType, p, 1)
			break // it needs no sub-queue
		}
		s.add(new(s.begin(of)), p, next[3])
		return
	case turnsBlock:
		value, jobType, turn := r.g.load.turnIn(next)
		q := s.editLane(class{value, typeID(jobType)})
		s.setTurn(q, turn)
		s.file(q)
		return
	case keyWindowBlock:
		q := s.edit(next[1])
		q.recent += next[2]
	case queuedBlock:
		r.addQueued(next.id(0), classOfQueued(next))
		if s != nil && !r.ahead.resort.awaits(next.id(0)) {
			s.enqueue(next.id(0), classOfQueued(next))
		}
		return
	}
	t.insert(next)
}
