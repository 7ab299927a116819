package bridge

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// transfer is a message that a route holds.
type transfer struct {
	*messaging.Delivery
	number  int       // in the order of arrival
	renewed time.Time // when its lease began
	unsent  int       // outputs that the target has neither accepted nor rejected
	cause   error     // why it becomes a dead letter
	lost    atomic.Bool
}

// window holds the messages of a session, from their arrival until the source has their outcomes. It is
// safe for concurrent use.
type window struct {
	freed    chan struct{} // signals that held has shrunk; never closed
	finished chan struct{} // signals that done has grown; never closed

	mu       sync.Mutex
	held     map[any]*transfer // by receipt
	done     []*transfer       // their outcomes are known
	acked    map[any]bool      // the receipts acknowledged during the current read, which may redeliver them
	arrivals int
}

func newWindow() *window {
	return &window{freed: make(chan struct{}, 1), finished: make(chan struct{}, 1), held: map[any]*transfer{}, acked: map[any]bool{}}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// awaitSpace returns how many messages the next read may add, or 0 once ctx is done.
func (w *window) awaitSpace(ctx context.Context) int {
	for ctx.Err() == nil {
		w.mu.Lock()
		free := maxHeld - len(w.held)
		clear(w.acked)
		w.mu.Unlock()
		if free > 0 {
			return free
		}
		select {
		case <-w.freed:
		case <-ctx.Done():
		}
	}
	return 0
}

// admit adds the messages of a read, and returns those that are new.
func (w *window) admit(ds []*messaging.Delivery) (added []*transfer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	for _, d := range ds {
		if t := w.held[d.Receipt]; t != nil {
			t.renewed = now
		} else if !w.acked[d.Receipt] {
			w.arrivals++
			t = &transfer{Delivery: d, number: w.arrivals, renewed: now, unsent: 1}
			w.held[d.Receipt] = t
			added = append(added, t)
		}
	}
	return added
}

// expect records how many outputs a message has.
func (w *window) expect(t *transfer, outputs int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	t.unsent = outputs
	w.checkDoneLocked(t)
}

// sent records that the target has accepted outputs or, with a cause, has rejected them for good.
func (w *window) sent(outputs []*output, cause error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, o := range outputs {
		o.sent = true
		o.of.unsent--
		o.of.cause = cmp.Or(o.of.cause, cause)
		w.checkDoneLocked(o.of)
	}
}

func (w *window) checkDoneLocked(t *transfer) {
	if t.unsent == 0 && !t.lost.Load() {
		w.done = append(w.done, t)
		signal(w.finished)
	}
}

// takeDone returns the messages whose outcomes have become known since the last call.
func (w *window) takeDone() []*transfer {
	w.mu.Lock()
	defer w.mu.Unlock()
	done := w.done
	w.done = nil
	return done
}

// remove forgets messages whose outcomes the source has stored.
func (w *window) remove(ts ...*transfer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range ts {
		delete(w.held, t.Receipt)
		w.acked[t.Receipt] = t.cause == nil // a dead letter can be redriven at once
	}
	signal(w.freed)
}

// renewedBefore returns the messages whose leases began before a time.
func (w *window) renewedBefore(limit time.Time) (ds []*messaging.Delivery) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.held {
		if t.renewed.Before(limit) {
			ds = append(ds, t.Delivery)
		}
	}
	return ds
}

// renewed records the result of a renewal that began at a time. It gives up the unsent messages that
// were lost, unless they have been redelivered since. It returns how many those are.
func (w *window) renewed(ds, lost []*messaging.Delivery, began time.Time) (dropped int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, d := range lost {
		if t := w.held[d.Receipt]; t.unsent > 0 && t.renewed.Before(began) {
			t.lost.Store(true)
			delete(w.held, d.Receipt)
			dropped++
		}
	}
	now := time.Now()
	for _, d := range ds {
		if t := w.held[d.Receipt]; t != nil {
			t.renewed = now
		}
	}
	signal(w.freed)
	return dropped
}

// all returns the messages in the order of their arrival.
func (w *window) all() []*transfer {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.SortedFunc(maps.Values(w.held), func(a, b *transfer) int { return a.number - b.number })
}

func deliveriesOf(ts []*transfer) []*messaging.Delivery {
	ds := make([]*messaging.Delivery, len(ts))
	for i, t := range ts {
		ds[i] = t.Delivery
	}
	return ds
}
