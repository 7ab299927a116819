package replication

// hasWork reports whether there are requests to make a batch of.
func (p *proposer) hasWork() bool {
	return p.first < len(p.reqs) || len(p.woken) > 0 || len(p.internal) > 0 || p.readIndexer.mustLog()
}

// nextSize is an upper bound for the size of the next batch.
func (p *proposer) nextSize() int64 {
	n := int64(maxEntryBytes)
	if p.first < len(p.reqs) {
		n += p.reqs[p.first].size()
	}
	return n
}

// refill dequeues all submitted requests, once the previous ones are consumed.
func (p *proposer) refill() {
	p.skipped = p.first < len(p.reqs)
	if p.skipped {
		return
	}
	clear(p.reqs)
	var woken, internal []*Request
	p.reqs, woken, internal = p.queue.drain(p.reqs)
	p.first = 0
	p.woken = append(p.woken, p.waits.allowed(woken)...)
	p.internal = append(p.internal, internal...)
}

// consumed must be called with the size of the requests that were removed from reqs. After the last one, it repeats the wakeup of any
// requests that refill had to leave in the queue.
func (p *proposer) consumed(bytes int64) {
	p.queue.done(bytes)
	if p.skipped && p.first == len(p.reqs) {
		p.queue.poke()
	}
}

// nextBatch builds a batch from the next requests, in this order: internal requests, retries of blocked requests, requests that wait
// for ReadIndex, and newly submitted requests.
func (p *proposer) nextBatch() *batch {
	b := p.outbox.newBatch()
	b.reqs = append(b.reqs, p.internal...)
	clear(p.internal)
	p.internal = p.internal[:0]
	b.reqs = append(b.reqs, p.woken...)
	clear(p.woken)
	p.woken = p.woken[:0]
	p.readIndexer.answerLocal()
	b.reqs = p.readIndexer.drain(b.reqs) // also for a sole voter: requests may have been queued while there were other voters
	taken := int64(0)
	for n := 0; p.first < len(p.reqs) && n < maxEntryRequests; n++ {
		r := p.reqs[p.first]
		size := r.size()
		if taken > 0 && taken+size > maxEntryBytes {
			break
		}
		taken += size
		b.reqs = append(b.reqs, r)
		p.reqs[p.first] = nil
		p.first++
		if r.logged() {
			p.reserveFor(b, r)
		}
	}
	b.bytes = taken
	p.consumed(taken)
	if p.first < len(p.reqs) {
		p.queue.poke()
	}
	return b
}

// reserveFor appends blocked requests to the batch directly after r, if r may produce the data that they wait for. Waking a blocked
// client and delivering to it thus cost one commit, not two.
func (p *proposer) reserveFor(b *batch, r *Request) {
	if p.waits.none() {
		return
	}
	p.wakes = p.state.wakes(r, p.wakes[:0])
	for _, wake := range p.wakes {
		b.reqs = append(b.reqs, p.waits.allowed(p.waits.reserveFor(wake))...)
	}
}

// takeBack requeues the requests of a standalone node's newest entry, which was not written to the log.
func (p *proposer) takeBack() {
	if n, _ := p.outbox.length(); n == 0 { // the entry was the empty one that records a process stall
		p.stops = 0 // makes the proposer create that entry again
		return
	}
	b := p.outbox.takeBack()
	var reqs []*Request
	for _, r := range b.reqs {
		switch {
		case r.Woken:
			p.woken = append(p.woken, r)
		case r.Kind == Internal:
			p.internal = append(p.internal, r)
		default:
			reqs = append(reqs, r)
			p.queue.done(-r.size())
		}
	}
	p.reqs, p.first = append(reqs, p.reqs[p.first:]...), 0
	p.outbox.recycle(b)
}
