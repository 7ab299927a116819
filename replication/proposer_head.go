package replication

import "slices"

// answerHead answers the requests at the head of the queue that need not be logged: reads and no-op writes. It stops at the first
// request that must be logged. It is only for a leader that is the sole voter, because then no replica has a newer state.
func (p *proposer) answerHead() {
	if p.first == len(p.reqs) || !p.worthTrying(p.reqs[p.first]) {
		return
	}
	bytes := int64(0)
	for p.answerRun(&bytes) {
	}
	p.consumed(bytes)
	p.flush()
}

// answerRun answers requests at the head until one must be logged. It returns true if it stopped for a long read and must be called
// again.
func (p *proposer) answerRun(bytes *int64) (again bool) {
	// If the previous entry is still being applied, apply already holds the lock, so this waits for it.
	p.state.mu.RLock()
	now := p.state.clock.Now()
	outcome := ReadDone
	var r *Request
	for p.first < len(p.reqs) {
		if p.first%maxPrefetched == 0 {
			p.state.prefetch(p.reqs[p.first:])
		}
		r = p.reqs[p.first]
		if p.holdLocked(r) {
			p.reqs[p.first] = nil
			p.first++
			continue
		}
		size := r.size()
		if r.logged() && !p.state.quiet(r, now) {
			break
		}
		if r.Run != nil {
			p.splitAt(p.first)
			continue
		}
		outcome = p.reader.read(r, now, false, &p.notes)
		if outcome == ReadExpired {
			r.log()
			break
		}
		*bytes += size
		p.reqs[p.first] = nil
		p.first++
		if outcome == ReadLong {
			break
		}
	}
	p.maintenance.changed(p.state.nextMaintenance(true)) // reads may have recorded something that maintenance must log later
	p.state.mu.RUnlock()
	p.notes.deliver(p.reader.emit)
	if outcome != ReadLong {
		return false
	}
	// The view must be taken before any request after the read can be proposed.
	p.reader.readLong(r, p.state.viewFor(r), now)
	return true
}

// worthTrying reports whether to try to answer r without proposing it. This is always true for a read, even if it must wait for the
// state's lock. For a write, it is true only if the lock is free and the write would be a no-op.
func (p *proposer) worthTrying(r *Request) bool {
	if !r.logged() {
		return true
	}
	if !p.state.mu.TryRLock() {
		return false
	}
	defer p.state.mu.RUnlock()
	return p.state.quiet(r, p.state.clock.Now())
}

// askHead passes the queued requests to the readIndexer if none of them must be logged. Otherwise the reads are batched with the
// writes.
func (p *proposer) askHead() {
	reqs := p.reqs[p.first:]
	if len(reqs) == 0 || !p.needNoEntry(reqs) {
		return
	}
	if p.splitRuns(0) {
		p.askHead()
		return
	}
	reqs = slices.DeleteFunc(reqs, p.hold)
	bytes := int64(0)
	for _, r := range reqs {
		size := r.size()
		if r.logged() {
			r.override = toRead
			p.readIndexer.changing.Add(size)
		}
		bytes += size
	}
	p.readIndexer.addReads(reqs)
	clear(p.reqs[p.first:])
	p.first = len(p.reqs)
	p.consumed(bytes)
}

// needNoEntry reports whether all of reqs are reads or, as far as this replica knows, no-ops. The readIndexer checks again once this
// replica has applied the read index.
//
// While a batch of this node is in flight, the state is about to change, so needNoEntry returns false for writes. The same holds while
// a key is unsettled: the next batch has the writes of the readIndexer after the retries of waiters, without holding any. Since that
// batch includes all of them, needNoEntry also keeps them below the size of one entry.
func (p *proposer) needNoEntry(reqs []*Request) bool {
	if !slices.ContainsFunc(reqs, func(r *Request) bool { return r.logged() }) {
		return true
	}
	if n, _ := p.outbox.length(); n > 0 || !p.holds.none() {
		return false
	}
	if p.readIndexer.changing.Load()+mayLog(reqs) > maxEntryBytes || !p.state.mu.TryRLock() {
		return false
	}
	defer p.state.mu.RUnlock()
	now := p.state.now()
	return !slices.ContainsFunc(reqs, func(r *Request) bool { return r.logged() && !p.state.quiet(r, now) })
}
