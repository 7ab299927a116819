package replication

import "time"

// Remains holds the in-flight batches of a replica that has stopped. A later replica of the partition in the same process must
// continue their numbering.
type Remains struct {
	last    uint64
	batches []*batch
}

// Idle reports whether the partition has no in-flight or blocked requests.
func (p *Partition) Idle() bool {
	return p.outbox.seen() == p.outbox.newest() && p.Backlog() == 0 && p.readIndexer.empty() && p.waits.none()
}

// Retire answers all outstanding and future requests of a partition that has stopped while its node keeps running.
func (p *Partition) Retire() Remains {
	p.queue.close()
	p.timeouts.giveUp(p.outbox.abandon(time.Now().Add(time.Hour)), errInterrupted)
	for range 2 { // first the requests that the proposer has dequeued, then those still in the queue
		p.proposer.refill()
		for _, r := range p.proposer.internal {
			r.To.Fill(Elsewhere, nil)
		}
		p.proposer.internal = nil
		p.proposer.refuseAll(errInterrupted)
	}
	p.readIndexer.answerLocal()
	p.waits.returnAll()
	p.Flush()
	return Remains{p.outbox.last, p.outbox.batches}
}
