package replication

import (
	"errors"
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// errDown is the reply to a request that was never sent to a leader, or that is read-only. Such a request cannot take effect later.
var errDown = errors.New("CLUSTERDOWN The cluster is down")

// refuse rejects all queued requests that must be logged. Reads among them are answered as usual.
func (p *proposer) refuse(err error) {
	text := wire.AppendError(nil, err.Error())
	var reads []*Request
	for _, r := range p.readIndexer.takeReturned() {
		if !r.logged() {
			reads = append(reads, r)
		} else {
			r.To.Fill(NotRun, text)
		}
	}
	p.refuseQueue(text, func(r *Request) bool {
		if p.term.alone.Load() && p.readIndexer.empty() {
			return false // reads are answered at the head of the queue, in the next round
		}
		reads = append(reads, r)
		return true
	})
	p.readIndexer.addReads(reads)
}

// refuseAll rejects all queued requests, including all reads except local ones.
func (p *proposer) refuseAll(err error) {
	text := wire.AppendError(nil, err.Error())
	p.readIndexer.refuseReads(p.readIndexer.drain(nil), text)
	p.refuseQueue(text, func(r *Request) bool {
		p.readIndexer.refuseReads([]*Request{r}, text)
		return true
	})
}

// refuseQueue rejects the queued requests that must be logged. It passes each read to the read function, and stops when that returns
// false.
func (p *proposer) refuseQueue(text []byte, read func(*Request) bool) {
	bytes := int64(0)
	for ; p.first < len(p.reqs); p.first++ {
		r := p.reqs[p.first]
		size := r.size() // before Fill, after which the request must not be accessed
		if r.logged() {
			r.To.Fill(NotRun, text)
		} else if !read(r) {
			break
		}
		bytes += size
		p.reqs[p.first] = nil
	}
	p.consumed(bytes)
	for _, r := range p.woken {
		p.waits.refuse(r, NotRun, text)
	}
	for _, r := range p.internal {
		r.To.Fill(NotRun, text)
	}
	clear(p.woken)
	clear(p.internal)
	p.woken, p.internal = p.woken[:0], p.internal[:0]
	p.flush()
	p.queue.poke()
}

// refuseTooLarge rejects requests at the head of the queue that exceed the size limit (Options.TooLarge). Checking the head is enough:
// a request larger than maxEntryBytes gets its own batch, so it reaches the head first.
func (p *proposer) refuseTooLarge() {
	if p.tooLarge == nil {
		return
	}
	bytes := int64(0)
	for ; p.first < len(p.reqs); p.first++ {
		r := p.reqs[p.first]
		size := r.size()
		err := p.tooLarge(size)
		if err == nil {
			break
		}
		r.To.Fill(NotRun, wire.AppendError(nil, err.Error()))
		bytes += size
		p.reqs[p.first] = nil
	}
	if bytes > 0 {
		p.consumed(bytes)
		p.flush()
		p.queue.poke()
	}
}

// refuseStuck rejects the queued requests, none of which was sent, for one of three reasons: there has been no leader for too long,
// most logs are out of space, or the leader has not accepted earlier batches in time. Reads are rejected only when there is no leader.
func (p *proposer) refuseStuck() {
	switch full := p.space.refusalOfGroup(); {
	case !p.hasWork() && p.readIndexer.empty():
	case p.term.down(time.Now(), p.giveUp):
		p.refuseAll(errDown)
	case !p.hasWork():
	case full != nil:
		p.refuse(full)
	default:
		// The stuck flag is refreshed only every readEvery, so check that a batch is still overdue.
		if oldest, waits := p.outbox.oldest(); waits && time.Since(oldest) > p.giveUp {
			p.refuse(errDown)
		} else {
			p.stuck.Store(false)
		}
	}
}
