package groups

import (
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/internal/state/decode"
)

// typesBlock has the names of the types, by ID. It precedes all blocks that refer to them.
const typesBlock = startedBlock + 1

// typeHeader is the part of a header that describes the types.
type typeHeader struct {
	sorts bool // see SortsByType
	names uint64
}

func (g *Group) typeHeader() typeHeader { return typeHeader{g.subs.typed(), uint64(g.types.len())} }

// hasTypes reports whether the group has types or starts, which only formatTypes can represent.
func (g *Group) hasTypes() bool {
	return g.typeHeader() != typeHeader{} || (g.records != nil && g.records.started.rows > 0)
}

func (ts *jobTypes) eachBlock(fn func(block []byte) error) error {
	b := []byte{typesBlock}
	for id := 1; id <= ts.len(); id++ {
		b = appendFields(b, []any{&ts.byID[id].name})
		if len(b) < textBlockEnd && id < ts.len() {
			continue
		}
		if err := fn(b); err != nil {
			return err
		}
		b = b[:1]
	}
	return nil
}

func (g *Group) addTypes(d *decode.Reader) error {
	for ; len(d.Rest) > 0; g.load.types-- {
		name, before := d.Bytes(), g.types.len()
		fits := g.load.types > 0 && before < maxTypes && len(name) <= maxTypeBytes
		if d.Failed || !fits || int(g.intern(name)) != before+1 {
			return corrupt("type %q", name)
		}
	}
	return nil
}

// checkTypes verifies invariant 15.
func (g *Group) checkTypes() error {
	if g.types == nil {
		return nil
	}

	want := make([]jobType, len(g.types.byID))
	count := func(t *table, column int, counter func(*jobType) *int) {
		t.ascend(key{}, func(r *row) bool {
			if r[column] != 0 {
				*counter(&want[r[column]])++
			}
			return true
		})
	}
	if g.records != nil {
		count(&g.records.started, startedType, func(t *jobType) *int { return &t.recorded })
	}
	if g.rules != nil {
		count(&g.rules.ahead.queued, queuedType, func(t *jobType) *int { return &t.queued })
	}
	if g.subs.typed() {
		count(&g.subs.values, valuesType, func(t *jobType) *int { return &t.pending })
		if err := g.subs.countByType(want); err != nil {
			return err
		}
	}

	for id, got := range g.types.byID {
		got.name, got.unservedSince = "", 0
		if got != want[id] {
			return fmt.Errorf("invariant 15: type %d has counted %+v, but has %+v", id, got, want[id])
		}
	}
	return nil
}

// countByType adds the entries in flight and the turns to their types, and verifies how the turns are filed.
func (s *subqueues) countByType(to []jobType) (err error) {
	s.values.ascend(key{}, func(r *row) bool {
		if p, _ := s.g.Get(r.id(0)); p.Owner != NoOwner && r[valuesType] != 0 {
			to[r[valuesType]].inFlight++
		}
		return true
	})

	filed := 0
	s.ascendWithLanes(func(q *subqueue) bool {
		jobType, ready := s.offer(q)
		if q.turn < firstTurn {
			jobType, ready = noType, 0
		}
		if q.value < s.recheckFrom && (jobType != q.filedUnder || ready != q.ready) {
			err = errors.New("invariant 15: a turn is not filed under the type of its next entry")
		}
		if _, ok := s.lanes.turns.get(&key{uint64(q.filedUnder), q.turn}); ok && q.ready > 0 {
			to[q.filedUnder].turns++
			to[q.filedUnder].ready += int(q.ready)
			filed++
		}
		return err == nil
	})
	if err == nil && filed != s.lanes.turns.rows {
		return errors.New("invariant 15: a filed turn has no sub-queue")
	}
	return err
}
