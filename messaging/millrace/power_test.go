package millrace_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// Eight writers publish while the server repeatedly loses power. Each message is stored exactly once.
func TestPowerCutsNeitherLoseNorDuplicate(t *testing.T) {
	const writers, wanted = 8, 5
	s := millracetest.Run(t)
	var cuts, published atomic.Int64
	done := make(chan struct{})
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			b, err := millrace.Open(s.URL())
			if err != nil {
				t.Error(err)
				return
			}
			defer b.Close()
			p := messaging.Producer{Broker: b}
			for i := 0; cuts.Load() < wanted; i++ {
				if err := p.Publish(context.Background(), messaging.Message{ID: fmt.Sprint(w, "-", i), Topic: "orders"}); err != nil {
					t.Error(err)
				}
				published.Add(1)
			}
		})
	}
	go func() { wg.Wait(); close(done) }()
	for range wanted {
		time.Sleep(30 * time.Millisecond)
		s.Crash()
		cuts.Add(1)
	}
	<-done
	b, err := millrace.Open(s.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	entries, err := b.Client().XRange(t.Context(), "orders", "-", "+").Result()
	if err != nil {
		t.Fatal(err)
	}
	ids := map[any]int{}
	for _, e := range entries {
		ids[e.Values["id"]]++
	}
	if want := int(published.Load()); len(ids) != want || len(entries) != want {
		t.Errorf("%d messages in %d entries, want %d", len(ids), len(entries), want)
	}
}

// Advance moves the server's clock.
func TestAdvance(t *testing.T) {
	s := millracetest.Run(t)
	b, err := millrace.Open(s.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	b.Client().Set(t.Context(), "k", "v", time.Hour)
	s.Advance(59 * time.Minute)
	if n := b.Client().Exists(t.Context(), "k").Val(); n != 1 {
		t.Error("the key has gone too early")
	}
	s.Advance(2 * time.Minute)
	if n := b.Client().Exists(t.Context(), "k").Val(); n != 0 {
		t.Error("the key is still there")
	}
	s.Restart()
}

// A handler that runs again does not repeat its changes, and one that fails half-way makes none.
func TestOnce(t *testing.T) {
	b, err := millrace.Open(millracetest.Run(t).URL())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	m := messaging.Message{ID: "a", Topic: "orders"}
	add := func(tx redis.Pipeliner) error {
		tx.IncrBy(t.Context(), "paid", 5)
		return nil
	}
	half := func(tx redis.Pipeliner) error {
		_ = add(tx)
		return errors.New("half way")
	}
	if err := b.Once(t.Context(), "paid", messaging.Message{Topic: m.Topic}, time.Hour, half); messaging.Classify(err) != messaging.Hopeless {
		t.Errorf("without an ID: %v", err)
	}
	if err := b.Once(t.Context(), "paid", m, time.Hour, half); err == nil || err.Error() != "half way" {
		t.Error(err)
	}
	var wg sync.WaitGroup
	for range 10 {
		wg.Go(func() {
			if err := b.Once(t.Context(), "paid", m, time.Hour, add); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if n := b.Client().Get(t.Context(), "paid").Val(); n != "5" {
		t.Errorf("paid is %s", n)
	}
}

// A topic keeps all messages that a group has not acknowledged, and up to MaxLen others. IDs are remembered for the duration Remember.
func TestBounds(t *testing.T) {
	s := millracetest.Run(t)
	b, err := millrace.Open(s.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	b.Remember = time.Hour
	if err := b.Configure(t.Context(), "orders", millrace.TopicSettings{MaxLen: 10}); err != nil {
		t.Fatal(err)
	}
	p := messaging.Producer{Broker: b}
	first := messaging.Message{ID: "first", Topic: "orders"}
	if err := p.Publish(t.Context(), first); err != nil {
		t.Fatal(err)
	}
	if err := b.Client().XGroupCreate(t.Context(), "orders", "slow", "0").Err(); err != nil {
		t.Fatal(err)
	}
	for range 300 {
		if err := p.PublishJSON(t.Context(), "orders", "", "tea"); err != nil {
			t.Fatal(err)
		}
	}
	s.Advance(50 * time.Minute)
	if err := p.Publish(t.Context(), first); err != nil {
		t.Fatal(err)
	}
	if n := b.Client().XLen(t.Context(), "orders").Val(); n != 301 {
		t.Errorf("%d messages while a group has read none, want 301", n)
	}
	b.Client().XGroupCreate(t.Context(), "orders", "done", "$")
	b.Client().XGroupDestroy(t.Context(), "orders", "slow")
	if err := p.PublishJSON(t.Context(), "orders", "", "tea"); err != nil {
		t.Fatal(err)
	}
	if n := b.Client().XLen(t.Context(), "orders").Val(); n > 110 { // trimming removes whole nodes of 100
		t.Errorf("%d messages though the group is done with them, want some 10", n)
	}
}
