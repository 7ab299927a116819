package replication

import (
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/replication/entry"
)

// outbox holds the batches of this origin that are on their way to the log. They are numbered, in order and
// without gaps. Each stays until this node's apply goroutine has seen it in the log. So the batches can be sent
// again whatever becomes of a leader: the log takes each number once.
type outbox struct {
	mu      sync.Mutex // covers what follows
	origin  Origin
	batches []*batch // by number, ascending; not yet applied here
	sent    int      // how many of them were sent to the present leader
	pass    uint64   // counts how often sending has begun with the first batch again
	last    uint64   // the number of the newest batch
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

// propose is add for a leader, which puts the batch into its own entry at once. All earlier batches must have
// been sent. If a new pass has begun since the given one, this replica may have lost its leadership: then the
// batch still counts as not sent. The batch is encoded under the lock, before abandon can take its requests.
func (o *outbox) propose(to []byte, b *batch, now time.Time, pass uint64) []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.addLocked(b, now)
	if o.pass == pass {
		o.sent = len(o.batches)
	}
	return entry.AppendSized(to, b.appendTo)
}

// present returns the number of the present pass. A sender must ask for it before it looks up the leader, so that
// it notices a change of the leader in between.
func (o *outbox) present() uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.pass
}

// applied takes out the batch of that number, because the log has it. It returns nil if the outbox has no such
// batch. The batch must be the first one: the log takes batches in the order of their numbers.
func (o *outbox) applied(number uint64) *batch {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.batches) == 0 || o.batches[0].number != number {
		return nil
	}
	b := o.batches[0]
	o.drop(1)
	return b
}

// takeBack takes out the newest batch, which is not in the log. The next batch gets its number.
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

// upTo takes out the batches up to a number, because a snapshot holds their effects.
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

// recycle keeps an applied batch for newBatch.
func (o *outbox) recycle(b *batch) {
	clear(b.reqs)
	*b = batch{reqs: b.reqs[:0]}
	o.mu.Lock()
	o.free = append(o.free, b)
	o.mu.Unlock()
}

// renumber drops all batches, which no client waits for. The next one follows a number.
func (o *outbox) renumber(last uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.drop(len(o.batches))
	o.last = last
}

// again begins a new pass: all batches are to be sent once more.
func (o *outbox) again() {
	o.mu.Lock()
	o.sent = 0
	o.pass++
	o.mu.Unlock()
}

// unsent calls send with each batch that was not yet sent in this pass, in its encoded form, until send
// returns false. It stops at a batch that was made before overdue: this process may have stood still, and
// runFate must give the batch's requests up first.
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

// length returns the number of batches on their way, and whether all of them were sent.
func (o *outbox) length() (n int, sent bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.batches), o.sent == len(o.batches)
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

// oldest returns when the first batch on its way was made, false if there is none.
func (o *outbox) oldest() (time.Time, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.batches) == 0 {
		return time.Time{}, false
	}
	return o.batches[0].made, true
}

// abandon takes the requests out of all batches that were made before a time, and returns them. The batches
// stay in the outbox without requests, so that the numbers have no gap. The log may still get a batch as it was
// sent before. Otherwise its requests are never carried out: after so long without a reply the client has
// probably sent the command to another node.
func (o *outbox) abandon(before time.Time) (reqs []*Request) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, b := range o.batches {
		if b.encoded != nil || !b.made.Before(before) {
			continue
		}
		b.encoded = entry.AppendBatch(nil, b.origin, b.number, 0)
		reqs = append(reqs, b.reqs...)
		b.reqs = nil
	}
	return reqs
}
