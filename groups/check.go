package groups

import (
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// Check verifies the invariants in the package comment and returns the first violation. It visits every row, and is meant for tests,
// including those of packages that embed groups.
func (g *Group) Check() error {
	for name, t := range map[string]*table{"by ID": &g.pel.byID, "by owner": &g.pel.byOwner, "by time": &g.pel.byTime, "held": &g.pel.held} {
		if err := t.check(); err != nil {
			return fmt.Errorf("table %s: %w", name, err)
		}
	}
	if g.pel.unowned.rows != g.nacked {
		return fmt.Errorf("invariant 4: %d unowned entries, but %d in their index", g.nacked, g.pel.unowned.rows)
	}
	if n := g.pel.byID.rows; g.pel.byOwner.rows != n || g.pel.byTime.rows+g.pel.held.rows != n {
		return fmt.Errorf("invariant 1: %d rows by ID, %d by owner, %d by time and %d held", n, g.pel.byOwner.rows, g.pel.byTime.rows, g.pel.held.rows)
	}
	if err := g.checkRows(); err != nil {
		return err
	}
	return errors.Join(g.consumers.check(), g.rules.check(), g.checkRecords(), g.checkTypes())
}

// check verifies invariants 12 and 13 in doc.go. It visits every sub-queue.
func (r *Rules) check() (err error) {
	if r == nil {
		return nil
	}
	g, s := r.g, r.g.subs
	switch {
	case r.owner != NoOwner && (g.consumers.get(r.owner) == nil || !g.Policy().Exclusive):
		return fmt.Errorf("invariant 13: the owner is %v", r.owner)
	case s == nil:
		return nil
	case !r.reindex.running && s.values.rows != g.Len() || s.nextTurn < firstTurn || s.nextTurn >= 1<<rankShift:
		return fmt.Errorf("invariant 12: %d of %d pending entries are in sub-queues, and the next turn is %d", s.values.rows, g.Len(), s.nextTurn)
	}
	queued, blocked := 0, 0
	s.ascendWithLanes(func(q *subqueue) bool {
		want := s.allowedTurn(q)
		queued += s.queued(q)
		blocked += s.blockedIn(q)
		if _, waits, _ := s.firstUnowned(q); waits && !s.taken(q) || q.value < s.recheckFrom && min(q.turn, firstTurn) != want {
			err = fmt.Errorf("invariant 12: sub-queue %+v", q)
		}
		return err == nil
	})
	if err == nil && blocked != s.blocked {
		err = fmt.Errorf("invariant 8: %d blocked entries, counted %d", blocked, s.blocked)
	}
	if err == nil && !r.ahead.resort.running && queued != r.ahead.queued.rows {
		err = fmt.Errorf("invariant 12: %d of %d queued entries are in sub-queues", queued, r.ahead.queued.rows)
	}
	return err
}

// checkRows verifies that each pending entry is consistent with the indexes and counters (invariants 1 to 4 and 10 in doc.go). The
// tables have the same number of rows, so it is enough to find each row of byID in the other tables.
func (g *Group) checkRows() (err error) {
	counts := map[ConsumerID]int{}
	g.pel.byID.ascend(key{}, func(r *row) bool {
		p := r.pending()
		counts[p.Owner]++
		byTime, ok := g.pel.timeTable(r).get(new(r.timeKey()))
		_, owned := g.pel.byOwner.get(new(r.ownerKey()))
		switch {
		case !ok || byTime != r.timeRow() || !owned:
			err = fmt.Errorf("invariant 1: %v is not in all tables", p)
		case r[idOrder] >= g.nextOrder:
			err = fmt.Errorf("invariant 2: %v has order %d, next is %d", p, r[idOrder], g.nextOrder)
		case p.Owner == NoOwner && p.Time != 0, p.Owner != NoOwner && g.consumers.get(p.Owner) == nil:
			err = fmt.Errorf("invariant 3: %v", p)
		case p.Owner != NoOwner && p.Time < g.since:
			err = fmt.Errorf("invariant 10: %v was delivered before the bound %d", p, g.since)
		}
		return err == nil
	})
	if err != nil {
		return err
	}
	if counts[NoOwner] != g.nacked {
		return fmt.Errorf("invariant 4: %d without owner, counted %d", counts[NoOwner], g.nacked)
	}
	trees.Of(g.consumers.byID).Scan(func(c consumerByID) bool {
		if c.pending != counts[c.id] {
			err = fmt.Errorf("invariant 4: %v has %d pending, counted %d", c.id, counts[c.id], c.pending)
		}
		return err == nil
	})
	return err
}

// check verifies the key order, block sizes and counters of the table (invariants 5 and 8 in doc.go).
func (t *table) check() (err error) {
	var rows int
	var bytes int64
	var before key
	trees.Of(t.tree).Scan(func(s span) bool {
		bytes += s.block.size()
		if s.block.n < 1 && trees.Of(t.tree).Len() > 1 || s.block.n > maxRows {
			err = fmt.Errorf("invariant 5: block of %d rows", s.block.n)
		}
		if rows > 0 && before.compare(&s.low) >= 0 {
			err = fmt.Errorf("invariant 5: low %v not above key %v", s.low, before)
		}
		for i := range int(s.block.n) {
			r := s.block.row(i)
			k := t.keyOf(&r)
			if k.compare(&s.low) < 0 || rows > 0 && before.compare(&k) >= 0 {
				err = fmt.Errorf("invariant 5: key %v after %v in the block of %v", k, before, s.low)
			}
			before = k
			rows++
		}
		return err == nil
	})
	if err == nil && (rows != t.rows || bytes != t.bytes) {
		err = fmt.Errorf("invariant 8: %d rows, %d bytes; counted %d, %d", rows, bytes, t.rows, t.bytes)
	}
	return err
}

// check verifies that the two consumer indexes agree and that the memory counter is exact (invariants 7 and 8 in doc.go).
func (cs *consumers) check() (err error) {
	var bytes int64
	trees.Of(cs.byName).Scan(func(n consumerByName) bool {
		c := cs.get(n.id)
		if n.id == NoOwner || c == nil || c.id != n.id || c.name != n.name {
			err = fmt.Errorf("invariant 7: name %q leads to %v: %+v", n.name, n.id, c)
		}
		bytes += consumerOverhead + int64(len(n.name))
		return err == nil
	})
	if err == nil && (trees.Of(cs.byID).Len() != trees.Of(cs.byName).Len() || cs.next == NoOwner) {
		err = fmt.Errorf("invariant 7: %d by ID, %d by name, next %d", trees.Of(cs.byID).Len(), trees.Of(cs.byName).Len(), cs.next)
	}
	if err == nil && bytes != cs.bytes {
		err = fmt.Errorf("invariant 8: consumers take %d bytes, counted %d", bytes, cs.bytes)
	}
	return err
}
