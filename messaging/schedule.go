package messaging

import (
	"container/heap"
	"slices"
	"time"
)

// schedule is a min-heap of the messages that wait for a retry, ordered by due time.
type schedule []*flight

func (s *schedule) add(f *flight, at time.Time) {
	f.at = at
	heap.Push(s, f)
}

// due removes and returns the messages that may run now.
func (s *schedule) due(now time.Time) (out []*flight) {
	for len(*s) > 0 && !(*s)[0].at.After(now) {
		if f := heap.Pop(s).(*flight); !f.lost {
			out = append(out, f)
		}
	}
	return out
}

func (s *schedule) first() (at time.Time, is bool) {
	if len(*s) == 0 {
		return at, false
	}
	return (*s)[0].at, true
}

// Len implements heap.Interface.
func (s schedule) Len() int { return len(s) }

// Less implements heap.Interface.
func (s schedule) Less(i, j int) bool { return s[i].at.Before(s[j].at) }

// Swap implements heap.Interface.
func (s schedule) Swap(i, j int) { s[i], s[j] = s[j], s[i] }

// Push implements heap.Interface.
func (s *schedule) Push(f any) { *s = append(*s, f.(*flight)) }

// Pop implements heap.Interface.
func (s *schedule) Pop() any {
	last := len(*s) - 1
	f := (*s)[last]
	(*s)[last] = nil
	*s = (*s)[:last]
	return f
}

// renewals is the queue of messages whose leases must be renewed, in the order in which they were received or last renewed.
type renewals struct{ queue []renewal }

// renewal records when the lease of a message was last renewed.
type renewal struct {
	flight *flight
	at     time.Time
}

func (r *renewals) add(f *flight, now time.Time) { r.queue = append(r.queue, renewal{f, now}) }

// retry schedules another renewal after a pause, because the last one failed.
func (r *renewals) retry(fs []*flight, now time.Time, pause, lease time.Duration) {
	var queue []renewal
	for _, f := range fs {
		queue = append(queue, renewal{f, now.Add(pause - renewAfter(lease))})
	}
	r.queue = append(queue, r.queue...)
}

// renewAfter returns the renewal interval. A third of the lease leaves time for two more attempts.
func renewAfter(lease time.Duration) time.Duration { return lease / 3 }

func (r *renewals) first(lease time.Duration) (at time.Time, is bool) {
	r.clean()
	if len(r.queue) == 0 {
		return at, false
	}
	return r.queue[0].at.Add(renewAfter(lease)), true
}

// due removes and returns the messages to renew now. If there are any, it also includes those that are due soon.
func (r *renewals) due(now time.Time, lease time.Duration) (out []*flight) {
	r.clean()
	if len(r.queue) == 0 || r.queue[0].at.Add(renewAfter(lease)).After(now) {
		return nil
	}
	for len(r.queue) > 0 && !r.queue[0].at.Add(lease/4).After(now) {
		if f := r.queue[0].flight; !f.lost {
			out = append(out, f)
		}
		r.queue[0].flight = nil
		r.queue = r.queue[1:]
	}
	return out
}

func (r *renewals) clean() {
	for len(r.queue) > 0 && r.queue[0].flight.lost {
		r.queue[0].flight = nil
		r.queue = r.queue[1:]
	}
}

// compact removes finished messages from behind a slow one, which would keep them in memory.
func (r *renewals) compact(held int) {
	if len(r.queue) > 2*held {
		r.queue = slices.DeleteFunc(r.queue, func(n renewal) bool { return n.flight.lost })
	}
}
