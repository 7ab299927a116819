package messaging

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/state/filter"
)

// session is the state of one call of Consumer.Run, and is accessed only by that call's goroutine. A second goroutine receives
// messages, a third sends acknowledgements and other results to the broker, and each running handler has its own goroutine.
type session struct {
	*Consumer
	source    Source
	jobs      JobSource      // the source, or nil if it is no JobSource
	postponer RetrySource    // likewise
	group     GroupSource    // nil if the group has no settings of its own
	operated  bool           // the consumer has Defaults
	filter    *filter.Filter // nil if the source applies it
	lost      outage

	held      map[any]*flight // by receipt
	lanes     map[laneID]*lane
	ready     []*flight // FIFO of runnable messages: those without a key, and the first of each key
	retries   schedule  // messages that wait for a retry
	renewals  renewals
	running   int
	stuck     stuckHandlers // not counted in running
	abandoned stuckHandlers // those of running whose messages are lost
	// settled is how many of the held messages only await their acknowledgment or postponement.
	settled   int
	outcomes  outcomeQueue
	reports   reportQueue
	isolation isolation

	want           chan int // number of messages for the receiving goroutine to fetch
	received       chan received
	receiveRunning bool // a receive is in progress
	ops            chan op
	opsDone        chan op // completed ops
	opRunning      bool
	results        chan result

	base           context.Context // parent context of handlers; cancelled with ErrDrain
	cancelHandlers context.CancelCauseFunc
	stopping       bool
	fatal          error
}

type received struct {
	deliveries []*Delivery
	err        error
}

// result is the return value of a handler.
type result struct {
	flight   *flight
	err      error
	value    []byte // from SetResult
	valueErr error  // from SetResultJSON
	stuck    bool   // the handler has not returned
	late     bool   // a stuck handler has returned
}

func newSession(c *Consumer, source Source) *session {
	jobs, _ := source.(JobSource)
	postponer, _ := source.(RetrySource)
	return &session{
		Consumer: c, source: source, jobs: jobs, postponer: postponer, reports: reportQueue{added: make(chan struct{}, 1)},
		held: map[any]*flight{}, lanes: map[laneID]*lane{},
		want: make(chan int, 1), received: make(chan received, 1),
		ops: make(chan op, 1), opsDone: make(chan op, 1), results: make(chan result, 2*c.Concurrency), // a stuck handler has two
	}
}

func (s *session) run(ctx context.Context) error {
	s.base, s.cancelHandlers = context.WithCancelCause(context.WithoutCancel(ctx))
	defer s.cancelHandlers(nil)
	defer s.leaveGate()
	defer close(s.want)
	defer close(s.ops)
	go s.receive(s.base)
	go s.runOps(s.base)

	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	stop := ctx.Done()
	var drainTimeout <-chan time.Time
	drained := false // the drain timeout has expired
	end := func() {
		stop = nil
		s.drain()
		drainTimeout = time.After(s.Drain)
	}
	for {
		if s.stuck.count == s.Concurrency && !s.stopping && time.Since(s.stuck.since) >= maxStuck {
			s.fatal = ErrStuck
			end()
		}
		now := time.Now()
		s.dispatch(now)
		if s.stopping && s.idle() {
			return errors.Join(s.fatal, s.source.Close())
		}
		timer.Reset(s.next(now))
		select {
		case <-stop:
			end()
		case r := <-s.received:
			s.receiveRunning = false
			if Classify(r.err) == Hopeless && !s.stopping {
				s.fatal = fmt.Errorf("receive from %v: %w", s.Topics, r.err)
				end()
			}
			s.admit(r.deliveries, time.Now())
		case r := <-s.results:
			s.collect(r)
			for range len(s.results) { // handle all queued results at once: a pass through the select costs more than a fast handler
				s.collect(<-s.results)
			}
		case o := <-s.opsDone:
			s.opRunning = false
			s.finishOp(o, time.Now())
		case <-s.reports.added:
		case <-timer.C:
		case <-drainTimeout:
			if drained {
				return errors.Join(s.fatal, fmt.Errorf("%w: %d still running, %d unacknowledged", ErrDrain, s.running, len(s.outcomes.acks)), s.source.Close())
			}
			drained = true
			s.cancelHandlers(ErrDrain)
			drainTimeout = time.After(time.Second)
		}
	}
}

// drain releases the messages whose handlers have not started. Running handlers may finish.
func (s *session) drain() {
	s.stopping = true
	s.releaseWaiting(nil)
}

// releaseWaiting releases the messages that wait for a handler or a retry. except may be nil.
func (s *session) releaseWaiting(except *flight) {
	release := func(f *flight) {
		if !f.running && !f.finished && f != except {
			s.drop(f)
			s.outcomes.releases = append(s.outcomes.releases, f)
		}
	}
	for _, l := range s.lanes {
		for _, f := range l.flights {
			release(f)
		}
	}
	for _, f := range s.held { // only messages without a key remain
		release(f)
	}
	s.ready, s.retries = nil, nil
	for id, l := range s.lanes {
		l.flights = slices.DeleteFunc(l.flights, func(f *flight) bool { return f.lost && !f.running })
		if len(l.flights) == 0 {
			delete(s.lanes, id)
		}
	}
}

// idle reports whether no handler or receive is running, and no outcome remains to be sent to the broker.
func (s *session) idle() bool {
	return s.running == 0 && !s.receiveRunning && !s.opRunning && s.outcomes.empty()
}

// dispatch starts whatever can start now: handlers, a receive, and the next acknowledgement or other broker call.
func (s *session) dispatch(now time.Time) {
	limit := s.isolate(now)
	if s.blocked() {
		limit = 0
		if s.abandoned.count == 0 || now.Sub(s.abandoned.since) >= timeoutGrace {
			s.releaseWaiting(nil)
		}
	}
	s.ready = append(s.ready, s.retries.due(now)...)
	for len(s.ready) > 0 && s.hasFreeSlot() {
		f := s.ready[0]
		s.ready[0] = nil
		s.ready = s.ready[1:]
		if !f.lost {
			s.start(f)
		}
	}
	if free := min(s.capacity(), limit); !s.receiveRunning && !s.stopping && free > 0 && (2*free >= s.Prefetch || s.hasFreeSlot()) {
		s.receiveRunning = true
		s.want <- free
	}
	if !s.opRunning {
		if o, is := s.nextOp(now); is {
			s.opRunning = true
			s.ops <- o
		}
	}
}

func (s *session) hasFreeSlot() bool { return s.running+s.stuck.count < s.Concurrency }

// wasted returns the number of handlers that keep running after their contexts were cancelled.
func (s *session) wasted() int { return s.stuck.count + s.abandoned.count }

// blocked reports whether such handlers occupy all slots.
func (s *session) blocked() bool { return s.wasted() == s.Concurrency }

// capacity returns how many more messages this member may hold. Settled messages do not count,
// unless very many have accumulated because the broker is not responding.
func (s *session) capacity() int {
	return min(s.Prefetch-len(s.held)+s.settled, 2*s.Prefetch-len(s.held)) - s.wasted()
}

// next returns the time until the next message retry, lease renewal or broker call is due.
func (s *session) next(now time.Time) time.Duration {
	wait := time.Hour
	if s.isolation.polling || s.blocked() {
		wait = pollInterval
	}
	if !s.opRunning && s.reports.waiting() {
		wait = min(wait, s.reports.notBefore.Sub(now))
	}
	if at, is := s.retries.first(); is {
		wait = min(wait, at.Sub(now))
	}
	if at, is := s.renewals.first(s.renewedLease()); is && !s.opRunning {
		wait = min(wait, at.Sub(now))
	}
	if at, is := s.outcomes.first(now); is && !s.opRunning {
		wait = min(wait, at.Sub(now))
	}
	return max(wait, 0)
}

// receive fetches as many messages as the session requests, until want is closed.
func (s *session) receive(ctx context.Context) {
	failures := 0
	for n := range s.want {
		ds, err := s.source.Receive(ctx, n)
		if err == nil {
			failures = 0
			s.lost.ended(s.Logger, receiving)
		} else if Classify(err) != Hopeless {
			failures++
			s.lost.began(s.Logger, receiving, err)
			select {
			case <-time.After(reconnectDelay(failures)):
			case <-ctx.Done():
			}
		}
		s.received <- received{ds, err}
	}
}
