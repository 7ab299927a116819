package replication

import (
	"cmp"
	"errors"
	"slices"

	"github.com/millrace-io/millrace/resp/wire"
)

//lint:file-ignore ST1005 Clients read these texts.

var (
	errFollows = errors.New("READONLY this node still follows the archive")
	errLoads   = errors.New("LOADING this standby begins again with a backup")
)

// readOnly returns why clients may change nothing, or nil.
func (p *Partition) readOnly() error {
	if p.Follows() {
		return cmp.Or(p.ReadOnly(), errFollows)
	}
	return p.ReadOnly()
}

// changes reports whether a request is a command of a client that may change something. An empty transaction only marks a place.
func (r *Request) changes() bool {
	return (r.Kind == Change || r.Kind == Ask) && (r.Exec == nil || len(r.Exec) > 0)
}

// refuseChanges refuses the changes of clients that wait to be proposed, also those that would change nothing now: a worker that waits for
// entries has to learn that none will come here.
func (q *proposer) refuseChanges(err error) {
	if q.first == len(q.reqs) && len(q.woken) == 0 {
		return
	}
	text, bytes := wire.AppendError(nil, err.Error()), int64(0)
	left := slices.DeleteFunc(q.reqs[q.first:], func(r *Request) bool {
		if !r.changes() {
			return false
		}
		bytes += r.size() // read it first: an answered request belongs to its session again
		r.To.Fill(NotRun, text)
		return true
	})
	q.reqs = q.reqs[:q.first+len(left)]
	q.woken = slices.DeleteFunc(q.woken, func(r *Request) bool {
		refused := r.changes() || q.follows.Load()
		if refused {
			q.waits.refuse(r, NotRun, text)
		}
		return refused
	})
	q.queue.done(bytes)
	q.flush()
	if bytes > 0 {
		q.queue.poke() // more may have come while these were in front
	}
}

// answerRest answers what refuseChanges has left in a partition that follows: reads run on the state as it is.
func (q *proposer) answerRest() {
	if q.first == len(q.reqs) && len(q.internal) == 0 {
		return
	}
	bytes := int64(0)
	for ; q.first < len(q.reqs); q.first++ {
		r := q.reqs[q.first]
		q.reqs[q.first] = nil
		bytes += r.size()
		if q.loads() {
			r.To.Fill(NotRun, wire.AppendError(nil, errLoads.Error()))
		} else {
			q.gate.readSoon(r)
		}
	}
	q.gate.answerLocal()
	for _, r := range q.internal {
		r.To.Fill(NotRun, wire.AppendError(nil, cmp.Or(q.readOnly(), errFollows).Error()))
	}
	q.internal = nil
	q.queue.done(bytes)
	q.flush()
	q.queue.poke()
}

// RefuseWaiters ends the waits of the requests that would change something, as long as clients may not.
func (p *Partition) RefuseWaiters() {
	if err := p.readOnly(); err != nil && !p.waits.none() {
		p.waits.refuseChanges(wire.AppendError(nil, err.Error()))
	}
}
