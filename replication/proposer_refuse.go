package replication

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// errDown is the reply to a request that was never sent to a leader, or that is read-only. Such a request cannot take effect later.
var errDown = errors.New("CLUSTERDOWN The cluster is down")

// errOverloaded replaces errDown while the partition has a leader. It has the same code, on which clients retry.
var errOverloaded = errors.New("CLUSTERDOWN overloaded: the partition has a leader, but commands time out; check CPU, memory, disks and network, and retry")

// errInterrupted replaces errDown if the cause is on this node: it stops, its replica is faulty, stopped or replaced, or its forwarding
// session has ended.
var errInterrupted = errors.New("CLUSTERDOWN interrupted: this node lost access to the partition, and the command did not run; retry, or use another node")

// timeoutError returns the reply to a request that has not run because it, or an earlier one, has timed out.
func (t *term) timeoutError() error {
	switch now := time.Now(); {
	case t.failing(now):
		return errInterrupted
	case t.down(now, -1):
		return errDown
	}
	return errOverloaded
}

// refuse rejects all queued requests that must be logged. Reads among them are answered as usual.
func (p *proposer) refuse(err error) {
	text := wire.AppendError(nil, err.Error())
	var reads []*Request
	for _, r := range p.readIndexer.takeReturned() {
		if !r.logged() {
			reads = append(reads, r)
		} else {
			p.refuseLogged(r, text)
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

// refuseLogged rejects a request that must be logged. A barrier first waits for the batches in flight, which may still be committed.
func (p *proposer) refuseLogged(r *Request, text []byte) {
	if !r.isBarrier() || !p.outbox.deferBarrier(r) {
		r.To.Fill(NotRun, text)
	}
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
	p.dropHolds()
	bytes := int64(0)
	for ; p.first < len(p.reqs); p.first++ {
		r := p.reqs[p.first]
		size := r.size() // before Fill, after which the request must not be accessed
		if r.logged() {
			p.refuseLogged(r, text)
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

// refuseGrowth rejects the queued writes for whose data there is no space (Options.MaxGrowth).
func (p *proposer) refuseGrowth() {
	if p.maxGrowth == nil || p.first == len(p.reqs) {
		return
	}
	limit := p.maxGrowth()
	if p.queue.size() <= limit {
		return
	}
	p.splitRuns(limit)
	bytes := int64(0)
	left := slices.DeleteFunc(p.reqs[p.first:], func(r *Request) bool {
		size := r.size()
		if !r.changes() || size <= limit {
			return false
		}
		err := p.restrict(r, size)
		if err == nil {
			return false
		}
		bytes += size
		r.To.Fill(NotRun, wire.AppendError(nil, err.Error()))
		return true
	})
	p.reqs = p.reqs[:p.first+len(left)]
	if bytes > 0 {
		p.consumed(bytes)
		p.flush()
	}
}

// refuseStuck rejects the queued requests, none of which was sent, for one of three reasons: there has been no leader for too long,
// most logs are out of space, or the leader has not accepted earlier batches in time. Reads are rejected only when there is no leader.
func (p *proposer) refuseStuck() {
	p.requeueHeld()
	switch full := p.space.refusalOfGroup(); {
	case !p.hasWork() && p.readIndexer.empty():
	case p.term.down(time.Now(), p.giveUp):
		if full != nil { // the winner of an election cannot begin its term
			p.refuse(full)
		}
		p.refuseAll(p.term.timeoutError())
	case !p.hasWork():
	case full != nil:
		p.refuse(full)
	default:
		// The stuck flag is refreshed only every readEvery, so check that a batch is still overdue.
		if oldest, waits := p.outbox.oldest(); waits && time.Since(oldest) > p.giveUp {
			p.refuse(p.term.timeoutError())
		} else {
			p.stuck.Store(false)
		}
	}
}

//lint:file-ignore ST1005 Clients read these texts.

var (
	errFollows = errors.New("READONLY this node is still following the archive as a standby")
	errLoads   = errors.New("LOADING this standby is reinitializing from a backup")
)

// readOnly returns an error if clients must not write.
func (p *Partition) readOnly() error {
	if p.Follows() {
		return cmp.Or(p.ReadOnly(), errFollows)
	}
	return p.ReadOnly()
}

// changes reports whether a request is a client command that may write. An empty transaction only marks a position.
func (r *Request) changes() bool {
	return (r.Kind == Change || r.Kind == Ask) && (r.Exec == nil || len(r.Exec) > 0)
}

// refuseChanges rejects the queued client writes, including current no-ops: a worker that is waiting for entries must learn that none
// will arrive here.
func (p *proposer) refuseChanges(err error) {
	if p.first == len(p.reqs) && len(p.woken) == 0 {
		return
	}
	text, bytes := wire.AppendError(nil, err.Error()), int64(0)
	left := slices.DeleteFunc(p.reqs[p.first:], func(r *Request) bool {
		if !r.changes() {
			return false
		}
		bytes += r.size() // before Fill, after which the request must not be accessed
		r.To.Fill(NotRun, text)
		return true
	})
	p.reqs = p.reqs[:p.first+len(left)]
	p.woken = slices.DeleteFunc(p.woken, func(r *Request) bool {
		refused := r.changes() || p.follows.Load()
		if refused {
			p.waits.refuse(r, NotRun, text)
		}
		return refused
	})
	p.consumed(bytes)
	p.flush()
}

// answerRest answers the requests that remain in a standby partition after refuseChanges has rejected the writes. Reads run on the
// local state.
func (p *proposer) answerRest() {
	if p.first == len(p.reqs) && len(p.internal) == 0 {
		return
	}
	bytes := int64(0)
	for ; p.first < len(p.reqs); p.first++ {
		r := p.reqs[p.first]
		p.reqs[p.first] = nil
		bytes += r.size()
		if p.loads() {
			r.To.Fill(NotRun, wire.AppendError(nil, errLoads.Error()))
		} else {
			p.readIndexer.readSoon(r)
		}
	}
	p.readIndexer.answerLocal()
	for _, r := range p.internal {
		r.To.Fill(NotRun, wire.AppendError(nil, cmp.Or(p.readOnly(), errFollows).Error()))
	}
	p.internal = nil
	p.consumed(bytes)
	p.flush()
}

// RefuseWaiters fails the blocked requests that would write, if the partition is read-only.
func (p *Partition) RefuseWaiters() {
	if err := p.readOnly(); err != nil && !p.waits.none() {
		p.waits.refuseChanges(wire.AppendError(nil, err.Error()))
	}
}
