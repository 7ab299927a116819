package replication

import (
	"cmp"
	"errors"
	"slices"

	"github.com/millrace-io/millrace/resp/wire"
)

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
