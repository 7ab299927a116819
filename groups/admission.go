package groups

import "github.com/millrace-io/millrace/streams"

// Admission applies the rules to a command that selects pending entries itself, in ID order, as XAUTOCLAIM does.
type Admission struct {
	r        *Rules
	now      int64
	left     int64
	consumer ConsumerID
	before   streams.ID          // with EXCLUSIVE, entries from this ID on must wait
	selected map[uint64]subqueue // the sub-queues as they would be after the deliveries so far
}

// Admission returns an Admission for a consumer. It modifies nothing.
func (r *Rules) Admission(consumer ConsumerID, now int64) Admission {
	a := Admission{r: r, now: now, consumer: consumer, left: r.Allowance(now), before: streams.MaxID}
	switch {
	case r == nil:
	case r.standsBy(consumer) || r.reindex.running || r.requeue.running || r.upgraded && r.ahead.resort.running && r.g.Policy().Ordered:
		a.left = 0
	case r.g.subs != nil:
		a.selected = map[uint64]subqueue{}
	case r.g.Policy().Exclusive:
		if first, ok := r.firstUnowned(); ok {
			a.before = first.ID
		}
	}
	return a
}

// Admit reports whether the rules allow the delivery of an entry that is due, in addition to those admitted before.
func (a *Admission) Admit(p Pending) bool {
	if a.r == nil {
		return true
	}
	if a.r.exclusive() && (p.Owner != NoOwner && a.r.g.owned() > 1 || !a.r.InOrder(p, a.consumer)) {
		return false // a read must release the others first
	}
	if a.left == 0 || a.before.Less(p.ID) || a.r.expired(p.ID, a.now) || a.selected != nil && !a.admitValue(p) {
		return false
	}
	if p.ID == a.before {
		a.before = streams.MaxID
		a.r.g.AscendOwner(NoOwner, p.ID, func(next Pending) bool {
			if next.ID != p.ID {
				a.before = next.ID
			}
			return next.ID == p.ID
		})
	}
	a.left--
	if a.r.exclusive() {
		a.left = 0
	}
	return true
}

func (a *Admission) admitValue(p Pending) bool {
	s := a.r.g.subs
	value, _, _ := s.valueOf(p.ID)
	q, known := a.selected[value]
	if !known {
		q = *s.get(value)
	}
	if p.Owner != NoOwner {
		q.inFlight--
	} else if p.Due != 0 {
		q.delayed--
	}
	first, waits, ok := s.firstUnowned(&q)
	if s.full(&q) || s.overRate(&q) || s.overtakes(&q, p.ID) || s.ordered(value) && ok && !waits && first.Less(p.ID) {
		return false
	}
	q.inFlight++
	q.recent++
	a.selected[value] = q
	return true
}

// Claimed counts the delivery of an admitted entry against the limits.
func (r *Rules) Claimed(id streams.ID, now int64) {
	if r == nil {
		return
	}
	r.countDeliveries(now, 1)
	r.Reclaimed(id)
	if s := r.g.subs; s != nil {
		of, _, _ := s.classOf(id)
		s.served(of, now)
	}
}
