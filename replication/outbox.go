package replication

import (
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/replication/entry"
)

// outbox holds this process's in-flight batches, numbered consecutively. Each batch stays until this node has applied it. The batches
// can therefore be resent after any leader change, because each number is applied only once.
type outbox struct {
	mu      sync.Mutex // guards the fields below
	origin  Origin
	batches []*batch // by number, ascending; not yet applied here
	sent    int      // how many of the batches were sent to the current leader
	pass    uint64   // incremented each time sending restarts from the first batch
	last    uint64   // the number of the newest batch
	running *batch   // the batch between applied and recycle
	free    []*batch
}

// newBatch returns an empty batch. It reuses an old one if there is one.
func (o *outbox) newBatch() *batch {
	o.mu.Lock()
	defer o.mu.Unlock()
	if n := len(o.free); n > 0 {
		b := o.free[n-1]
		o.free = o.free[:n-1]
		return b
	}
	return &batch{}
}

// add numbers a batch and puts it into the outbox. It is not sent yet.
func (o *outbox) add(b *batch, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.addLocked(b, now)
}

func (o *outbox) addLocked(b *batch, now time.Time) {
	o.last++
	b.origin, b.number, b.made = o.origin, o.last, now
	o.batches = append(o.batches, b)
}

// propose is like add, for a leader that puts the batch directly into its own entry. All earlier batches must have been sent. If
// resend was called since currentPass returned pass, this replica may have lost leadership, so the batch still counts as unsent. The
// batch is encoded under the lock, before abandon can remove its requests.
func (o *outbox) propose(to []byte, b *batch, now time.Time, pass uint64) []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.addLocked(b, now)
	if o.pass == pass {
		o.sent = len(o.batches)
	}
	return entry.AppendSized(to, b.appendTo)
}

// currentPass returns a counter that each call of resend increments. A sender must read it before looking up the leader, in order to
// detect a leader change in between.
func (o *outbox) currentPass() uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.pass
}

// applied removes and returns the batch with this number, which has been committed. It returns nil unless that batch is the first in
// the outbox; batches are applied in order.
func (o *outbox) applied(number uint64) *batch {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.batches) == 0 || o.batches[0].number != number {
		return nil
	}
	b := o.batches[0]
	o.drop(1)
	if b.encoded == nil {
		o.running = b
	}
	return b
}

// takeBack removes and returns the newest batch, which must not be in the log. The next batch reuses its number.
func (o *outbox) takeBack() *batch {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := len(o.batches) - 1
	b := o.batches[n]
	o.batches[n] = nil
	o.batches = o.batches[:n]
	o.sent = min(o.sent, n)
	o.last--
	return b
}

// upTo removes and returns the batches up to a number, because a snapshot contains their effects.
func (o *outbox) upTo(number uint64) []*batch {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := 0
	for n < len(o.batches) && o.batches[n].number <= number {
		n++
	}
	gone := slices.Clone(o.batches[:n])
	o.drop(n)
	return gone
}

func (o *outbox) drop(n int) {
	rest := copy(o.batches, o.batches[n:])
	clear(o.batches[rest:])
	o.batches = o.batches[:rest]
	o.sent = max(o.sent-n, 0)
}

// deferBarrier attaches a rejected barrier to the newest unanswered batch. It returns false if there is none.
func (o *outbox) deferBarrier(r *Request) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	b := o.running
	if n := len(o.batches); n > 0 && o.batches[n-1].encoded == nil {
		b = o.batches[n-1]
	}
	if b != nil {
		b.barriers = append(b.barriers, r)
	}
	return b != nil
}

// recycle answers the barriers of an applied batch, and keeps the batch for newBatch.
func (o *outbox) recycle(b *batch) {
	clear(b.reqs)
	o.mu.Lock()
	barriers := b.barriers
	*b = batch{reqs: b.reqs[:0]}
	o.running = nil
	o.free = append(o.free, b)
	o.mu.Unlock()
	for _, r := range barriers {
		r.To.Fill(NotRun, ReplyInterrupted())
	}
}

// renumber drops all batches, for which no client may be waiting, and continues numbering after last.
func (o *outbox) renumber(last uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.drop(len(o.batches))
	o.last = last
}

// resend marks all batches as unsent, so that they are sent again from the first.
func (o *outbox) resend() {
	o.mu.Lock()
	o.sent = 0
	o.pass++
	o.mu.Unlock()
}

// unsent calls send with each encoded batch that has not been sent since the last resend, until send returns false. It stops at a
// batch that was created before the time overdue: the process may have stalled, and timeouts.run must fail the batch's requests first.
func (o *outbox) unsent(buf []byte, pass uint64, overdue time.Time, send func(encoded []byte) bool) []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.pass == pass && o.sent < len(o.batches) {
		if next := o.batches[o.sent]; next.encoded == nil && next.made.Before(overdue) {
			break
		}
		buf = o.batches[o.sent].appendTo(buf[:0])
		if !send(buf) {
			break
		}
		o.sent++
	}
	return buf
}

// length returns the number of in-flight batches, and whether all of them were sent.
func (o *outbox) length() (n int, sent bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.batches), o.sent == len(o.batches)
}

// bytes returns the size of the requests in flight.
func (o *outbox) bytes() (n int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, b := range o.batches {
		n += b.bytes
	}
	return n
}

// newest returns the number of the last batch that was added.
func (o *outbox) newest() uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.last
}

// seen returns the number up to which all batches were applied, or have no client that waits for them.
func (o *outbox) seen() uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, b := range o.batches {
		if b.encoded == nil {
			return b.number - 1
		}
	}
	return o.last
}

// oldest returns the creation time of the oldest in-flight batch, or false if there is none.
func (o *outbox) oldest() (time.Time, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.batches) == 0 {
		return time.Time{}, false
	}
	return o.batches[0].made, true
}

// abandon removes and returns the requests of all batches that were created before the given time. The empty batches stay in the
// outbox so that the numbers have no gap. A copy that was sent earlier may still be committed. Otherwise the requests are never
// executed: after so long without a reply, the client has probably retried on another node.
func (o *outbox) abandon(before time.Time) (reqs []*Request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, b := range o.batches {
		if b.encoded != nil || !b.made.Before(before) {
			continue
		}
		b.encoded = entry.AppendBatch(nil, b.origin, b.number, 0)
		reqs = append(reqs, b.unanswered()...)
		b.reqs, b.barriers = nil, nil
	}
	return reqs
}
