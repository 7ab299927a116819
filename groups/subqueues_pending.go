package groups

// The methods in this file keep the sub-queues in step with the PEL.

// change is a modification of one class, between subqueues.begin and subqueues.end.
type change struct {
	jobType typeID
	q       *subqueue // of the value
	lane    *subqueue // nil until laneOf is called
	limit   uint64    // limitOf(q) at the beginning
}

func (s *subqueues) begin(c class) change {
	q := s.edit(c.value)
	return change{jobType: c.jobType, q: q, limit: s.limitOf(q)}
}

// laneOf returns the sub-queue or the lane that has the deliverable entries of a change.
func (s *subqueues) laneOf(c *change) *subqueue {
	if c.lane == nil {
		c.lane = s.editLane(class{c.q.value, c.jobType})
	}
	return c.lane
}

// end schedules what a change has affected.
func (s *subqueues) end(c *change) {
	if c.q.lanes > 0 && s.limitOf(c.q) != c.limit {
		s.scheduleAll(c.q)
		return
	}
	if c.lane != nil && c.lane != c.q {
		s.schedule(c.lane)
	}
	s.schedule(c.q)
}

// reschedule updates the turn of a class that has lost an entry of the lookahead.
func (s *subqueues) reschedule(of class) {
	c := s.begin(of)
	s.laneOf(&c)
	s.end(&c)
}

// add records a pending entry in its sub-queue.
func (s *subqueues) add(c *change, p Pending, flags uint64) {
	q := c.q
	s.values.insert(&row{p.ID.Ms, p.ID.Seq, q.value, flags, uint64(c.jobType)})
	if flags&follower != 0 {
		s.followers.insert(&row{q.value, p.ID.Ms, p.ID.Seq})
	}
	s.countPending(c.jobType, p, 1)

	switch {
	case p.Owner != NoOwner:
		q.inFlight++
	case p.Parked():
	case p.Due != 0 && !p.Waits():
		q.delayed++
	default:
		index, r := s.unownedRow(c, p)
		index.insert(&r)
		c.lane.unowned++
	}
	if p.Waits() {
		s.waiting++
	}
}

// subtract reverses add, except for the entry's row in values.
func (s *subqueues) subtract(c *change, p Pending, flags uint64) {
	q := c.q
	if flags&follower != 0 {
		s.followers.delete(new(valueKey(q.value, p.ID)))
	}
	s.countPending(c.jobType, p, -1)

	switch {
	case p.Owner != NoOwner:
		q.inFlight--
	case p.Parked():
	case p.Due != 0 && !p.Waits():
		q.delayed--
	default:
		index, r := s.unownedRow(c, p)
		index.delete(new(index.keyOf(&r)))
		c.lane.unowned--
	}
	if p.Waits() {
		s.waiting--
	}
}

// unownedRow returns the table and the row for an entry that is released or waiting.
func (s *subqueues) unownedRow(c *change, p Pending) (*table, row) {
	if lane := s.laneOf(c); lane != c.q {
		return &s.lanes.released, row{laneColumn(lane), p.ID.Ms, p.ID.Seq, lane.value}
	}
	return &s.unowned, row{unownedColumn(c.q.value, p.Waits()), p.ID.Ms, p.ID.Seq}
}

// unownedEntries returns how many pending entries are released or waiting.
func (s *subqueues) unownedEntries() int {
	if s.lanes == nil {
		return s.unowned.rows
	}
	return s.unowned.rows + s.lanes.released.rows
}

func (s *subqueues) countPending(id typeID, p Pending, n int) {
	if id == noType {
		return
	}
	t := s.g.editType(id)
	t.pending += n
	if p.Owner != NoOwner {
		t.inFlight += n
	}
}

// inserted is called after an entry has become pending.
func (s *subqueues) inserted(p Pending, of class, how delivery) {
	if of.value == 0 && s.g.rules == nil {
		return
	}
	c := s.begin(of)
	s.laneOf(&c) // the entry may have left the lookahead
	s.add(&c, p, s.serve(&c, how, p.Time))
	s.end(&c)
}

// replaced is called after a pending entry has changed.
func (s *subqueues) replaced(old, p Pending, how delivery) {
	of, flags, ok := s.classOf(p.ID)
	if !ok {
		return
	}

	c := s.begin(of)
	s.subtract(&c, old, flags)
	givenBack := old.Owner != NoOwner && p.Owner == NoOwner && s.g.rules != nil
	if givenBack {
		flags = returned
	}
	s.add(&c, p, flags|s.serve(&c, how, p.Time))
	s.end(&c)

	if givenBack {
		s.releaseBatch(p.ID)
	}
	if p.Parked() {
		s.releaseNext(s.get(of.value))
	}
}

// removed is called after an entry has left the PEL.
func (s *subqueues) removed(old Pending) {
	r, ok := s.values.delete(new(idKey(old.ID)))
	if !ok {
		return
	}
	c := s.begin(class{r[2], typeID(r[valuesType])})
	s.subtract(&c, old, r[3])
	s.end(&c)
	s.releaseNext(c.q)
}

// delivery is the reason for a change of a pending entry.
type delivery uint8

const (
	noDelivery  delivery = iota // the change uses no turn, and counts against no limit
	inItsTurn                   // the entry is delivered alone, or as the first of a batch
	withinBatch                 // the entry follows another one in a batch
	withinStint                 // the entry follows another one of its lane, in the same turn
)

// serve ends the turn of a sub-queue that delivers an entry, and counts the delivery. It returns the entry's new flags.
func (s *subqueues) serve(c *change, how delivery, now int64) (flags uint64) {
	if how == noDelivery {
		return 0
	}

	if lane := s.laneOf(c); how != withinStint { // the first entry of the stint has ended the turn
		s.setTurn(lane, noTurn)
	}
	if c.jobType != noType {
		s.g.editType(c.jobType).unservedSince = 0
	}
	if rate := s.g.policy.KeyRate; rate.Count > 0 {
		s.window.add(rate, now, c.q.value, 1)
		c.q.recent++
	}

	if how == withinBatch {
		return follower
	}
	return 0
}

// served is like serve, for a delivery that has not passed through inserted or replaced.
func (s *subqueues) served(of class, now int64) {
	c := s.begin(of)
	s.serve(&c, inItsTurn, now)
	s.end(&c)
}

// slideWindow removes one bucket that has left the window of KEYRATE. It returns false if there is none.
func (s *subqueues) slideWindow(now int64) bool {
	value, n, ok := s.window.pop(s.g.policy.KeyRate, now)
	if ok {
		c := s.begin(class{value: value})
		c.q.recent -= n
		s.end(&c)
	}
	return ok
}
