package messaging_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// jobBroker has JobSources, for which the messages with an ID that begins with S are suspects.
type jobBroker struct {
	messaging.Broker
	received func(*messaging.Delivery)
	report   func(messaging.Report) error
	reads    atomic.Int64
}

func (b *jobBroker) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	source, err := b.Broker.Subscribe(ctx, s)
	return jobSource{source, b}, err
}

type jobSource struct {
	messaging.Source
	b *jobBroker
}

func (s jobSource) Receive(ctx context.Context, limit int) ([]*messaging.Delivery, error) {
	if s.b.reads.Add(1) > 2000 {
		return nil, messaging.Permanent(errors.New("a busy loop"))
	}
	ds, err := s.Source.Receive(ctx, limit)
	for _, d := range ds {
		d.Suspect = strings.HasPrefix(d.ID, "S")
		if s.b.received != nil {
			s.b.received(d)
		}
	}
	return ds, err
}

func (s jobSource) Report(_ context.Context, reports ...messaging.Report) error {
	if s.b.report == nil {
		return nil
	}
	return s.b.report(reports[0])
}

func newJobBench(t *testing.T, messages ...messaging.Message) *bench {
	b := newBench(t, messages...)
	b.Broker = &jobBroker{Broker: b.broker}
	return b
}

func (b *bench) publish(m messaging.Message) {
	m.Topic = "orders"
	if err := b.broker.Publish(b.t.Context(), m); err != nil {
		b.t.Error(err)
	}
}

func TestSuspectRunsAloneInItsProcess(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			var process sync.RWMutex
			var done atomic.Int64
			handler := func(m messaging.Message) error {
				lock, unlock := process.TryRLock, process.RUnlock
				if m.ID[0] == 'S' {
					lock, unlock = process.TryLock, process.Unlock
				}
				if !lock() {
					t.Errorf("seed %d: %s overlaps with another handler", seed, m.ID)
					return nil
				}
				defer unlock()
				done.Add(1)
				return sleep(m)
			}
			benches := []*bench{newJobBench(t), newJobBench(t), newJobBench(t)}
			for i, b := range benches {
				b.Concurrency = 1 + 2*i
				b.run(handler)
				defer b.end()
			}
			for i := range 40 {
				m := sleeps(fmt.Sprintf("%c%d", "Saaa"[random.IntN(4)], i), fmt.Sprint(random.IntN(1000), "ms"))
				m.Key = "kkk"[:random.IntN(4)]
				benches[random.IntN(3)].publish(m)
				time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
			}
			time.Sleep(time.Minute)
			if done.Load() != 40 {
				t.Errorf("seed %d: %d of 40 messages ran", seed, done.Load())
			}
		})
	}
}

func TestIsolationWaitsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, other := newJobBench(t, sleeps("long", "5m")), newJobBench(t)
		b.run(sleep)
		other.run(sleep)
		synctest.Wait()
		b.publish(sleeps("S1", "2m"))
		time.Sleep(29 * time.Second)
		b.saw("long 1")
		other.publish(sleeps("S2", "0s"))
		other.publish(sleeps("a", "0s"))
		time.Sleep(29 * time.Second)
		b.saw("long 1, S1 1")
		other.saw("")
		time.Sleep(time.Minute)
		other.saw("a 1")
		time.Sleep(4 * time.Minute)
		other.saw("a 1, S2 1")
		b.end()
		other.end()
	})
}

func TestSuspectsThatAwaitAServiceBlockNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newJobBench(t, sleeps("S1", "fails"), sleeps("S2", "fails"), sleeps("a", "0s"))
		b.run(func(m messaging.Message) error { return messaging.Unavailable(sleep(m)) })
		time.Sleep(10 * time.Second)
		b.end()
		if len(b.seen) > 20 || !strings.Contains(fmt.Sprint(b.seen), "a 1") {
			t.Errorf("ran %v", b.seen)
		}
	})
}
