package saga_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/messaging/saga"
)

// faultPoint injects a fault the n-th time that a worker sends a command: before the server receives it, or before the worker receives
// the reply.
type faultPoint struct {
	command string
	n       int32
	after   bool
	fault   func()

	seen atomic.Int32
	over chan bool // closed after the fault
	// began is set at the n-th command.
	began atomic.Bool
}

func (p *faultPoint) String() string { return fmt.Sprintf("%s-%d-%t", p.command, p.n, p.after) }

var errUnanswered = errors.New("no reply")

// DialHook implements redis.Hook.
func (*faultPoint) DialHook(next redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) { return next(ctx, network, addr) }
}

// ProcessPipelineHook implements redis.Hook. A pipeline counts as its first command.
func (p *faultPoint) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cs []redis.Cmder) error {
		return p.process(cs, func() error { return next(ctx, cs) })
	}
}

// ProcessHook implements redis.Hook.
func (p *faultPoint) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, c redis.Cmder) error {
		return p.process([]redis.Cmder{c}, func() error { return next(ctx, c) })
	}
}

func (p *faultPoint) process(cs []redis.Cmder, send func() error) error {
	// An XACK lets the server deliver the next event. Its step, which begins with XRANGE, must not overtake the fault.
	name := cs[0].Name()
	if name == "xrange" && p.began.Load() {
		<-p.over
	}
	if name != p.command || p.seen.Add(1) != p.n {
		return send()
	}
	p.began.Store(true)
	if p.after {
		_ = send()
	}
	p.fault()
	close(p.over)
	for _, c := range cs {
		c.SetErr(errUnanswered)
	}
	return errUnanswered
}

// A worker crashes, or the server loses power, at each command with which a worker advances a saga: reading new events, storing the
// outcome, and acknowledging. The saga ends as it would without the fault. Only a step whose outcome was not stored runs twice.
func TestSagaGoesOnAfterADeath(t *testing.T) {
	for calls, acts := range map[string]acts{"do a, do b, do c": nil, "do a, do b, do c, undo c, undo b, undo a": {"do c": refuse}} {
		t.Run(calls, func(t *testing.T) {
			t.Parallel()
			server := millracetest.Run(t)
			var all sync.WaitGroup
			defer all.Wait()
			for n := range int32(strings.Count(calls, ",") + 1) {
				for _, after := range []bool{false, true} {
					for _, command := range []string{"xrange", "evalsha", "xack"} {
						all.Go(func() {
							crashWorker(t, server, &faultPoint{command: command, n: n + 1, after: after}, newService(acts), calls)
						})
					}
					all.Go(func() { cutPower(t, &faultPoint{command: "evalsha", n: n + 1, after: after}, newService(acts), calls) })
				}
			}
		})
	}
}

// crashWorker runs a saga whose first worker crashes.
func crashWorker(t *testing.T, server *millracetest.Server, at *faultPoint, s *service, want string) {
	g := trips(open(t, server.URL()), at.String(), s.steps("a", "b", "c"))
	mortal := *g
	mortal.Store = &eventstore.Store{Broker: open(t, server.URL()), Topic: g.Store.Topic}
	mortal.Worker.Drain = time.Millisecond // a crashed worker does not drain
	ctx, stop := context.WithCancel(t.Context())
	at.fault = func() {
		stop()
		_ = mortal.Store.Broker.Close()
		startWorker(t.Context(), t, successor(g))
	}
	runWithFault(ctx, t, g, &mortal, at, s, want)
}

// cutPower runs a saga whose server loses power.
func cutPower(t *testing.T, at *faultPoint, s *service, want string) {
	server := millracetest.Run(t)
	at.fault = server.Crash
	g := trips(open(t, server.URL()), "trips", s.steps("a", "b", "c"))
	runWithFault(t.Context(), t, g, g, at, s, want)
}

// runWithFault runs a saga with a fault.
func runWithFault(ctx context.Context, t *testing.T, g, first *saga.Saga[trip], at *faultPoint, s *service, want string) {
	start(t, g, "ann")
	at.over = make(chan bool)
	first.Store.Broker.Client().AddHook(at)
	startWorker(ctx, t, first)
	await(t, g, "ann", saga.Done, saga.Undone)
	if at.seen.Swap(math.MaxInt32/2) >= at.n {
		<-at.over
	} else if at.command != "xack" { // several messages can share one XACK
		t.Errorf("%s: there was no fault", at)
	}
	calls := s.called()
	if at.command == "evalsha" && !at.after { // the outcome of the step was not stored
		calls = slices.Compact(calls)
	}
	if strings.Join(calls, ", ") != want {
		t.Errorf("%s: calls %v", at, calls)
	}
	if books := len(s.books()); books != 0 && books != 3 {
		t.Errorf("%s: %d of 3 are booked", at, books)
	}
}

// successor returns a worker that quickly takes over another worker's messages: the group uses the lease of its newest member.
func successor(g *saga.Saga[trip]) *saga.Saga[trip] {
	h := *g
	h.Worker.Lease = 200 * time.Millisecond
	return &h
}

// Two workers hold the same saga, because one was silent for too long. The step runs twice, and the saga advances once.
func TestTwoWorkersOnOneSaga(t *testing.T) {
	t.Parallel()
	taken, advanced := make(chan bool), make(chan bool)
	s := newService(acts{"do a": func(_ context.Context, n int) error {
		if n == 1 {
			close(taken)
			<-advanced
		}
		return nil
	}})
	g := trips(open(t, millracetest.Run(t).URL()), "trips", s.steps("a", "b", "c"))
	start(t, g, "ann")
	ctx, stop := context.WithCancel(t.Context())
	silent := *g
	silent.Worker.Concurrency, silent.Worker.Prefetch = 1, 1 // it fetches no more, so its own message is not redelivered to it
	ended := startWorker(ctx, t, &silent)
	<-taken
	startWorker(t.Context(), t, successor(g))
	await(t, g, "ann", saga.Done)
	close(advanced)
	stop()
	ended()
	events := await(t, g, "ann", saga.Done)
	if want := []string{"do a", "do a", "do b", "do c"}; len(events) != 4 || !slices.Equal(s.called(), want) {
		t.Errorf("events %v after %v", events, s.called())
	}
	if n := g.Store.Broker.Client().XLen(t.Context(), "{trips}.events.ann").Val(); n != 4 {
		t.Errorf("%d events", n)
	}
}

// A worker is shut down in the middle of a step that it has no time to finish. That does not count as an attempt.
func TestStopIsNoAttempt(t *testing.T) {
	t.Parallel()
	begun := make(chan bool)
	s := newService(acts{"do a": func(ctx context.Context, n int) error {
		if n == 1 {
			close(begun)
			return untilLate(ctx, n)
		}
		return failUntil(3)(ctx, n)
	}})
	g := trips(open(t, millracetest.Run(t).URL()), "trips", s.steps("a"))
	g.Worker.Retry.Attempts, g.Worker.Drain = 2, time.Millisecond
	start(t, g, "ann")
	ctx, stop := context.WithCancel(t.Context())
	ended := startWorker(ctx, t, g)
	<-begun
	stop()
	ended()
	startWorker(t.Context(), t, g)
	if events := await(t, g, "ann", saga.Done, saga.Undone); !slices.Equal(events, []string{"running", "done"}) {
		t.Errorf("events %v after %v", events, s.called())
	}
}
