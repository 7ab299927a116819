package replication

import "time"

// round is a set of reads that share a question.
type round struct {
	reqs  []*Request
	marks []chan struct{} // closed when the round's reads can run
	after uint64          // the batch of this origin that must be applied before
	came  time.Time       // when the first read came
	first uint64          // the numbers of the round's first and newest question; id 0: it is to be asked again
	id    uint64
	asked time.Time
	index uint64 // the leader's answer: this replica must have applied it
	// clock is what the leader's clock showed when it answered, in Unix ms, 0 if that is not known. heard is
	// when the answer came.
	clock int64
	heard time.Time
}

// answerDue runs the reads for which this replica has applied enough.
func (g *gate) answerDue() {
	g.run.Lock()
	defer g.run.Unlock()
	for {
		r := g.nextDue()
		if r == nil {
			return
		}
		if len(r.marks) > 0 && r.clock > 0 && !g.ready.Load() {
			g.state.clock.Adopt(r.clock, r.heard)
		}
		for _, c := range r.marks {
			close(c)
		}
		here := mayLog(r.reqs) // read it first: an answered request belongs to its session again
		if back := g.answerRound(r.reqs); len(back) > 0 {
			here -= mayLog(back)
			g.mu.Lock()
			g.returned = append(g.returned, back...)
			g.mu.Unlock()
			g.queue.poke()
		}
		g.changing.Add(-here)
		g.flush()
	}
}

// nextDue returns the next round that may run, nil for none. It sets wanted before it looks at the state: if
// the apply goroutine gets there in between, it sees wanted and pokes.
func (g *gate) nextDue() *round {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.due) == 0 {
		g.wanted.Store(0)
		return nil
	}
	r := g.due[0]
	g.wanted.Store(r.index)
	if g.state.shown.Load() < r.index || g.comparison.differs() || g.outbox.seen() < r.after || len(g.returned) > 0 && len(r.reqs) > 0 {
		return nil
	}
	g.due = g.due[1:]
	return r
}

// answerRound runs reads in their order. If one has to be logged, it returns that one and all behind it.
func (g *gate) answerRound(reqs []*Request) (back []*Request) {
	var told telling
	for i, r := range reqs {
		g.state.mu.RLock()
		now := g.state.now()
		outcome := g.read(r, now, false, &told)
		g.upkeep.lookWhenDue() // as in answerRun
		g.state.mu.RUnlock()
		switch outcome {
		case ReadExpired:
			r.log()
			back = reqs[i:]
		case ReadLong:
			g.readLong(r, g.state.viewFor(r), now)
		}
		if back != nil {
			break
		}
	}
	told.tell(g.emit)
	return back
}

// overdue takes out the reads that came before a time and still have no answer from a leader.
func (g *gate) overdue(before time.Time) (reqs []*Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range []*round{g.asking, &g.waiting} {
		if r != nil && r.came.Before(before) {
			reqs = append(reqs, r.reqs...)
			r.reqs = nil
		}
	}
	g.changing.Add(-mayLog(reqs))
	return reqs
}

// refuseOverdue refuses reads that wait for entries for which this replica has no room, if their question was
// asked before a time. A start that waits to be ready goes on waiting.
func (g *gate) refuseOverdue(before time.Time, text []byte) {
	g.run.Lock()
	defer g.run.Unlock()
	g.mu.Lock()
	var reqs []*Request
	for _, r := range g.due {
		if r.asked.Before(before) {
			reqs = append(reqs, r.reqs...)
			r.reqs = nil
		}
	}
	g.changing.Add(-mayLog(reqs))
	g.mu.Unlock()
	g.refuseReads(reqs, text)
}
