package routing

import (
	"errors"
	"slices"

	"github.com/millrace-io/millrace/replication"
)

// ErrNoSequence is returned by Route if the first unit of a sequence must be submitted by itself.
var ErrNoSequence = errors.New("the commands cannot run as a sequence")

// routeSequence routes a sequence to the partition of its first unit, and ends it before the first
// unit that needs another one.
func (r *slotRouter) routeSequence(q *replication.Request) error {
	t := r.table.Load()
	at := t.routes[0]
	if len(t.routes) > 1 {
		at = r.keepOnePartition(t, q)
	}
	if at == nil {
		return ErrNoSequence
	}
	at.assign(q)
	r.CrossSlotUse.noteSequence(q)
	if err := r.checkMemory(q); err != nil {
		return err
	}
	return r.prefetchSequence(q)
}

// keepOnePartition shortens a sequence to the units that have the same route. It returns that route,
// or nil if no unit remains.
func (r *slotRouter) keepOnePartition(t *table, q *replication.Request) (at *route) {
	tx := new(replication.Request)
	q.KeepWhile(func(unit []*replication.Request) bool {
		tx.Exec = unit
		if slices.ContainsFunc(unit, spansAll) || r.route(t, tx) != nil || at != nil && at != tx.RouteState {
			return false
		}
		at = tx.RouteState.(*route)
		return true
	})
	return at
}

// prefetchSequence rejects a sequence whose commands must wait for each other: see Request.Holds.
func (o *Options) prefetchSequence(q *replication.Request) error {
	o.prefetch(q)
	if q.Holds {
		return ErrNoSequence
	}
	return nil
}

// noteSequence records each unit by itself, because a split may separate them.
func (c *CrossSlotUse) noteSequence(q *replication.Request) {
	if c == nil || !c.CountsScripts() {
		return
	}
	tx := new(replication.Request)
	for unit := range q.Units() {
		if unit[0].Step.Has(replication.Single) {
			c.note(unit[0])
			continue
		}
		tx.Exec = unit
		c.note(tx)
	}
}
