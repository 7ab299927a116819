package millrace_test

import (
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

var seedFlag = flag.Uint64("seed", 1, "seed of the random test")

// worker is a consumer that can be killed: its connections are closed, and the results of its handlers no longer count.
type worker struct {
	dead   atomic.Bool
	broker *millrace.Broker
	stop   context.CancelFunc
	ended  chan error
}

func (w *worker) kill() {
	w.dead.Store(true)
	_ = w.broker.Close()
	w.stop()
}

// Workers are killed, the server loses power, and handlers fail, yet all messages are processed, in order within each key.
func TestMessagesSurviveCrashesOfWorkersAndServer(t *testing.T) {
	t.Parallel()
	const keys, each, members = 10, 30, 3
	t.Logf("-seed %d", *seedFlag)
	rng := rand.New(rand.NewPCG(*seedFlag, 0))
	s := millracetest.Run(t)
	open := func() *millrace.Broker {
		b, err := millrace.Open(s.URL())
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	publisher := open()
	defer publisher.Close()
	var msgs []messaging.Message
	for i := range each {
		for k := range keys {
			msgs = append(msgs, messaging.Message{Topic: "orders", Key: strconv.Itoa(k), Value: strconv.AppendInt(nil, int64(i), 10)})
		}
	}
	if err := (&messaging.Producer{Broker: publisher}).Publish(t.Context(), msgs...); err != nil {
		t.Fatal(err)
	}

	var mu sync.Mutex
	done := map[string]map[int]bool{}
	count := func() (n int) {
		mu.Lock()
		defer mu.Unlock()
		for _, of := range done {
			n += len(of)
		}
		return n
	}
	hire := func() *worker {
		w := &worker{broker: open(), ended: make(chan error, 1)}
		ctx, stop := context.WithCancel(t.Context())
		w.stop = stop
		c := messaging.Consumer{
			Broker: w.broker, Topics: []string{"orders"}, Group: "g", Lease: 300 * time.Millisecond, Drain: time.Millisecond,
			Retry: messaging.Retry{Attempts: 50, Min: time.Millisecond, Max: 10 * time.Millisecond},
		}
		c.Handler = func(_ context.Context, m messaging.Message) error {
			time.Sleep(time.Duration(rand.IntN(3)) * time.Millisecond)
			if rand.IntN(10) == 0 {
				return errors.New("no")
			}
			if rand.IntN(30) == 0 { // this retry waits in the server
				return messaging.RetryAfter(errors.New("later"), time.Second)
			}
			i, _ := strconv.Atoi(string(m.Value))
			mu.Lock()
			defer mu.Unlock()
			if w.dead.Load() {
				return errors.New("dead")
			}
			if done[m.Key] == nil {
				done[m.Key] = map[int]bool{}
			}
			if !done[m.Key][i] && i > 0 && !done[m.Key][i-1] {
				t.Errorf("key %s: %d is done before %d", m.Key, i, i-1)
			}
			done[m.Key][i] = true
			return nil
		}
		go func() { w.ended <- c.Run(ctx) }()
		return w
	}
	staff := make([]*worker, members)
	for i := range staff {
		staff[i] = hire()
	}
	kills, cuts := 0, 0
	for next := 0; count() < keys*each; {
		for deadline := time.Now().Add(time.Minute); count() < min(next, keys*each); time.Sleep(time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("%d of %d messages are done after %d kills and %d power cuts", count(), keys*each, kills, cuts)
			}
		}
		next = count() + 1 + rng.IntN(20)
		if rng.IntN(4) == 0 {
			s.Crash()
			cuts++
			continue
		}
		i := rng.IntN(members)
		staff[i].kill()
		defer func(w *worker) { <-w.ended }(staff[i])
		staff[i] = hire()
		kills++
	}
	for _, w := range staff {
		w.stop()
		if err := <-w.ended; err != nil && !errors.Is(err, messaging.ErrDrain) {
			t.Error(err)
		}
		_ = w.broker.Close()
	}
	t.Logf("%d messages, %d workers killed, %d power cuts", keys*each, kills, cuts)
}
