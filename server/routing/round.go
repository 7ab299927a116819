package routing

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp"
)

// round is a request that was split into parts, one for each partition. It ends when all parts have replied. The first part that has
// data unblocks the others.
type round struct {
	router *slotRouter
	to     replication.Replier
	done   func() // called when all parts have replied
	// whole determines what happens to a part whose slots have moved. If set, the part ends with the outcome Elsewhere, and the
	// round's creator retries. Otherwise the part is rerouted like any request.
	whole bool
	once  bool          // see everywhere.once
	parts []*spreadPart // never changed once they are submitted

	// mu guards the fields below, and the parts' replies until done is called.
	mu      sync.Mutex
	open    int  // parts without a reply
	decided bool // a part has data, or the wait was ended, so no part needs to block any longer
}

// spreadPart is the part of a multi-partition request that runs in one partition.
type spreadPart struct {
	req replication.Request
	answer
	keys commands.Keys // positions in the part's arguments
	Relay
	round *round
	at    *route
	timed *atomic.Bool // shared by all parts: set once the command was counted as a call
}

var (
	_ Timed          = (*spreadPart)(nil)
	_ resp.Requester = (*spreadPart)(nil)
)

// answer is the reply of a part, its outcome, and the keys of the part.
type answer struct {
	commands.SpreadPart
	outcome replication.Outcome
}

func newRound(router *slotRouter, to replication.Replier, done func()) *round {
	return &round{router: router, to: to, done: done}
}

// add adds a part for the keys at these indexes. The part's request is a copy of q; the caller may
// change its arguments before it is submitted.
func (r *round) add(q replication.Request, at *route, keys []int) *spreadPart {
	p := &spreadPart{req: q, answer: answer{SpreadPart: commands.SpreadPart{Keys: keys}}, Relay: Relay{r.to}, round: r, at: at}
	p.req.Keys, p.req.To = &p.keys, p
	at.assign(&p.req)
	if len(r.parts) > 0 {
		p.timed = r.parts[0].timed
	} else {
		p.timed = new(atomic.Bool)
	}
	r.parts = append(r.parts, p)
	r.open++
	return p
}

// addTo implements way.
func (r *round) addTo(b *bins) {
	for _, p := range r.parts {
		b.add(&p.req)
	}
}

// submit submits all parts.
func (r *round) submit() { r.router.Submit(r.requests()) }

func (r *round) requests() []*replication.Request {
	reqs := make([]*replication.Request, len(r.parts))
	for i, p := range r.parts {
		reqs[i] = &p.req
	}
	return reqs
}

// Fill implements replication.Replier.
func (p *spreadPart) Fill(o replication.Outcome, reply []byte) {
	r := p.round
	r.mu.Lock()
	p.outcome, p.Reply = o, append([]byte(nil), reply...)
	r.open--
	last := r.open == 0
	decides := !r.decided && (o == replication.WouldChange || o == replication.Elsewhere || !commands.IsNull(reply))
	r.decided = r.decided || decides
	r.mu.Unlock()
	switch {
	case last:
		r.done()
	case decides:
		r.cancel()
	}
}

// IsPinned implements Pinned.
func (p *spreadPart) IsPinned() bool { return p.round.whole }

func (r *round) isDecided() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.decided
}

// answers returns the answers of all parts. Call it once all have replied.
func (r *round) answers() []answer {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := make([]answer, len(r.parts))
	for i, p := range r.parts {
		list[i] = p.answer
	}
	return list
}

func repliesOf(list []answer) []commands.SpreadPart {
	replies := make([]commands.SpreadPart, len(list))
	for i, a := range list {
		replies[i] = a.SpreadPart
	}
	return replies
}

// cancel implements way.
func (r *round) cancel() {
	for _, p := range r.parts {
		r.router.Cancel(&p.req)
	}
}

// unblock implements way. It unblocks the first part that waits, which ends the waits of the
// others.
func (r *round) unblock(withError bool, done func(bool)) {
	r.unblockFrom(0, withError, done)
}

func (r *round) unblockFrom(i int, withError bool, done func(bool)) {
	if i == len(r.parts) {
		done(false)
		return
	}
	p := r.parts[i]
	r.router.Unblock(&p.req, withError, func(ended bool) {
		if !ended {
			r.unblockFrom(i+1, withError, done)
			return
		}
		r.end()
		done(true)
	})
}

// end unblocks all parts after CLIENT UNBLOCK. The parts then have empty replies, as if the client had disconnected, so end sets
// decided to record that the client is still connected and must get a reply.
func (r *round) end() {
	r.mu.Lock()
	r.decided = true
	r.mu.Unlock()
	r.cancel()
}

// waits implements way.
func (r *round) waits() bool { return r.waitingParts() > 0 }

func (r *round) waitingParts() (n int) {
	for _, p := range r.parts {
		if r.router.Waits(&p.req) {
			n++
		}
	}
	return n
}

// Took implements Timed. All parts count as one call.
func (p *spreadPart) Took(d time.Duration, again bool) {
	p.Relay.Took(d, p.timed.Swap(true) || again)
}
