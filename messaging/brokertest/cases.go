package brokertest

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// eachMessageArrives checks that every message arrives intact, with several producers and group members.
func (s *suite) eachMessageArrives() {
	const producers, each = 4, 50
	l := newLog()
	handler := func(_ context.Context, m messaging.Message) error {
		if m.ID == "" || m.Topic != s.topic || m.Headers["h"] != "1" || m.Attempt < 1 || time.Since(m.Time).Abs() > time.Minute {
			s.Errorf("got %+v", m)
		}
		l.done(messaging.Message{Key: m.ID, Value: []byte("0")}, false)
		return nil
	}
	s.consume(s.open(), handler)
	s.consume(s.open(), handler)
	if s.lacks.History || s.lacks.Groups {
		time.Sleep(time.Second) // the consumers must listen before anything is published
	}
	var wg sync.WaitGroup
	for range producers {
		wg.Go(func() { s.publish(s.open(), each, 1) })
	}
	wg.Wait()
	s.until("all messages are done", func() bool { return l.count() == producers*each })
}

func (s *suite) newGroup() {
	b := s.open()
	s.publish(b, 1, 3)
	l := newLog()
	s.consume(b, func(_ context.Context, m messaging.Message) error { l.done(m, true); return nil })
	var late atomic.Int64
	s.consume(s.open(), func(context.Context, messaging.Message) error { late.Add(1); return nil },
		func(c *messaging.Consumer) { c.Group, c.FromNow = "late", true })
	s.until("the old messages are done", func() bool { return l.count() == 3 })
	s.until("the late group receives only new messages", func() bool {
		s.publish(b, 1, 1)
		return late.Load() > 0
	})
	s.wantInOrder(l)
}

// A group that starts at the next message keeps that position, even without members and before it has processed anything.
func (s *suite) fromNow() {
	b := s.open()
	s.publish(b, 1, 3)
	late := messaging.Subscription{Group: "late", FromNow: true}
	if err := s.subscribe(b, late).Close(); err != nil {
		s.Fatal(err)
	}
	if err := (&messaging.Producer{Broker: b}).Publish(s.Context(), messaging.Message{Topic: s.topic, Value: []byte("new")}); err != nil {
		s.Fatal(err)
	}
	source := s.subscribe(b, late)
	var got []*messaging.Delivery
	s.until("the new message arrives", func() (is bool) {
		var err error
		got, err = source.Receive(s.Context(), 10)
		return err == nil && len(got) > 0
	})
	if len(got) != 1 || string(got[0].Value) != "new" {
		s.Errorf("got %d messages, the first one %+v", len(got), got[0].Message)
	}
}

// The messages of a key keep their order while handlers fail, and while members join and leave.
func (s *suite) order() {
	const keys, each = 5, 20
	s.publish(s.open(), keys, each)
	l := newLog()
	handler := func(_ context.Context, m messaging.Message) error {
		if rand.IntN(4) == 0 {
			return messaging.Unavailable(errors.New("not now"))
		}
		l.done(m, true)
		return nil
	}
	if s.lacks.KeyOrder {
		s.consume(s.open(), handler)
	} else {
		stop := s.consume(s.open(), handler)
		s.consume(s.open(), handler)
		s.until("some are done", func() bool { return l.count() > keys*each/4 })
		if err := stop(); err != nil {
			s.Error(err)
		}
		s.consume(s.open(), handler)
	}
	s.until("all messages are done", func() bool { return l.count() == keys*each })
	s.wantInOrder(l)
}

// A message that fails permanently becomes a dead letter, with the reason.
func (s *suite) deadLetters() {
	b := s.open()
	dead := s.deadLetterTopic()
	deadLetters := make(chan messaging.Message, 10)
	s.consume(s.open(), func(_ context.Context, m messaging.Message) error { deadLetters <- m; return nil }, func(c *messaging.Consumer) { c.Topics, c.Group = []string{dead}, "watch" })
	if s.lacks.History {
		time.Sleep(time.Second)
	}
	s.publish(b, 1, 2)
	var tries atomic.Int64
	var fixed atomic.Bool
	done := make(chan messaging.Message, 10)
	s.consume(b, func(_ context.Context, m messaging.Message) error {
		if string(m.Value) == "0" && !fixed.Load() {
			if n := tries.Add(1); n != int64(m.Attempt) {
				s.Errorf("attempt %d has Attempt %d", n, m.Attempt)
			}
			return errors.New("no such address")
		}
		done <- m
		return nil
	})
	select {
	case m := <-deadLetters:
		if tries.Load() != 5 || string(m.Value) != "0" || m.Headers["dead-error"] != "no such address" || m.Headers["dead-stream"] != s.topic || m.Headers["h"] != "1" || m.Headers["dead-deliveries"] != "5" || m.Headers["dead-reason"] != "deliveries" {
			s.Errorf("after %d attempts: %+v", tries.Load(), m)
		}
	case <-time.After(waitTimeout):
		s.Fatal("timed out waiting for the dead letter")
	}
	select {
	case <-done: // the next message of the key is processed
	case <-time.After(waitTimeout):
		s.Fatal("timed out waiting for the next message")
	}
	fixed.Store(true)
	if n, err := messaging.Redrive(s.Context(), b, s.topic, "g"); n != 1 || err != nil {
		s.Fatalf("redrove %d messages: %v", n, err)
	}
	select {
	case m := <-done:
		if string(m.Value) != "0" || m.Headers["dead-error"] != "" {
			s.Errorf("got %+v after the redrive", m)
		}
	case <-time.After(waitTimeout):
		s.Fatal("timed out waiting for the redriven message")
	}
}

// A dead letter has the time of its failure, so that retention by age keeps it.
func (s *suite) deadLetterTime() {
	b := s.open()
	source := s.subscribe(b, messaging.Subscription{Group: "g"})
	old := messaging.Message{Topic: s.topic, Time: time.Now().AddDate(0, 0, -2)}
	if err := (&messaging.Producer{Broker: b}).Publish(s.Context(), old); err != nil {
		s.Fatal(err)
	}
	first := func(source messaging.Source) *messaging.Delivery {
		var ds []*messaging.Delivery
		s.until("a message arrives", func() bool {
			ds, _ = source.Receive(s.Context(), 1) // after an error the next call retries
			return len(ds) > 0
		})
		return ds[0]
	}
	if err := source.Bury(s.Context(), first(source), messaging.Permanent(errors.New("no such address"))); err != nil {
		s.Fatal(err)
	}
	s.topic = s.deadLetterTopic()
	if d := first(s.subscribe(b, messaging.Subscription{Group: "g"})); d.Time.Before(old.Time.AddDate(0, 0, 1)) {
		s.Errorf("the dead letter has the time %v", d.Time)
	}
}

func (s *suite) deadLetterTopic() string {
	if s.lacks.HashTags {
		return s.topic + ".dead"
	}
	return "{" + s.topic + "}.dead"
}

// The messages of a crashed member are redelivered to another member, with a higher Attempt.
func (s *suite) deadMember() {
	s.publish(s.open(), 1, 1)
	source := s.subscribe(s.open(), messaging.Subscription{Group: "g"})
	var held []*messaging.Delivery
	s.until("the first member has received the message", func() bool {
		var err error
		held, err = source.Receive(s.Context(), 1)
		return err == nil && len(held) == 1
	})
	if s.lacks.Leases {
		if err := source.Close(); err != nil {
			s.Fatal(err)
		}
	}
	got := make(chan messaging.Message, 10)
	s.consume(s.open(), func(_ context.Context, m messaging.Message) error { got <- m; return nil })
	select {
	case m := <-got:
		if m.ID != held[0].ID || !s.lacks.Attempts && m.Attempt != 2 {
			s.Errorf("got %+v", m)
		}
	case <-time.After(waitTimeout):
		s.Fatal("timed out waiting for the redelivery")
	}
	if s.lacks.Leases {
		return
	}
	s.until("the member detects that it has lost the lease", func() bool {
		lost, err := source.Renew(s.Context(), held...)
		return err == nil && len(lost) == 1
	})
}

// A graceful shutdown releases the messages whose handlers have not started, without using up an attempt.
func (s *suite) released() {
	s.publish(s.open(), 20, 1)
	var begun atomic.Int64
	stop := s.consume(s.open(), func(context.Context, messaging.Message) error {
		begun.Add(1)
		time.Sleep(200 * time.Millisecond)
		return nil
	}, func(c *messaging.Consumer) { c.Concurrency, c.Prefetch, c.Lease = 1, 20, time.Hour })
	s.until("the first handler runs", func() bool { return begun.Load() > 0 })
	if err := stop(); err != nil {
		s.Error(err)
	}
	l := newLog()
	s.consume(s.open(), func(_ context.Context, m messaging.Message) error {
		if m.Attempt != 1 && !s.lacks.ReleaseCounts {
			s.Errorf("got %+v", m)
		}
		l.done(m, false)
		return nil
	}, func(c *messaging.Consumer) { c.Lease = time.Hour })
	s.until("the others are done", func() bool { return l.count()+int(begun.Load()) == 20 })
}

// Publishing again after a lost reply adds no duplicate. In another topic, the same ID is a different message.
func (s *suite) publishedTwice() {
	msgs := []messaging.Message{{Key: "k", Value: []byte("0")}, {Key: "k", Value: []byte("1")}}
	for _, topic := range []string{s.topic + ".before", s.topic, s.topic, s.topic} {
		msgs[0].Topic, msgs[1].Topic = topic, topic
		if err := (&messaging.Producer{Broker: s.open()}).Publish(s.Context(), msgs...); err != nil {
			s.Fatal(err)
		}
	}
	end := messaging.Message{Topic: s.topic, Key: "k", Value: []byte("end")} // only the same key makes it the last to arrive
	if err := (&messaging.Producer{Broker: s.open()}).Publish(s.Context(), end); err != nil {
		s.Fatal(err)
	}
	var got atomic.Int64
	last := make(chan struct{})
	s.consume(s.open(), func(_ context.Context, m messaging.Message) error {
		got.Add(1)
		if string(m.Value) == "end" {
			close(last)
		}
		return nil
	}, func(c *messaging.Consumer) { c.Concurrency = 1 })
	s.await(last, "timed out waiting for the last message")
	if n := got.Load(); n != 3 {
		s.Errorf("%d messages", n)
	}
}

// Without a group, every consumer gets all messages that are published from then on.
func (s *suite) everybody() {
	b := s.open()
	s.publish(b, 1, 1)
	var got [2]atomic.Int64
	for i := range got {
		s.consume(s.open(), func(context.Context, messaging.Message) error { got[i].Add(1); return nil }, func(c *messaging.Consumer) { c.Group = "" })
	}
	s.until("both consumers are subscribed", func() bool {
		s.publish(b, 1, 1)
		return got[0].Load() > 0 && got[1].Load() > 0
	})
}
