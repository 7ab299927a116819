package brokertest

import (
	"context"
	"errors"
	"maps"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/millrace-io/millrace/messaging"
)

// foreign is the number of messages that each test publishes with the system's native client.
const foreign = 6

// RunForeign tests how a provider handles messages from other programs. publish must publish one message with the system's native
// client and the given headers. If id is not empty, it must be set as the system's native message ID.
func RunForeign(t *testing.T, open func(testing.TB) messaging.Broker, headers map[string]string, publish func(t testing.TB, topic, id string, value []byte), lacks Lacks) {
	for _, row := range []struct {
		name string
		test func(*suite, map[string]string)
	}{
		{"ForeignMessagesArrive", (*suite).foreignArrive},
		{"ForeignMessagesBecomeLetters", (*suite).foreignDeadLetters},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			s := newSuite(t, open, lacks)
			s.publish(s.open(), 0, 0) // creates the group, for systems where it must exist first
			for i := range foreign {
				id := ""
				if i > 3 && lacks.Remembers { // repeat an ID only if the system does not deduplicate, or the second message would be dropped
					id = "again"
				}
				publish(t, s.topic, id, strconv.AppendInt(nil, int64(i), 10))
			}
			row.test(s, headers)
		})
	}
}

// Each message is processed once, and has an ID or an Origin that distinguishes it from others.
func (s *suite) foreignArrive(headers map[string]string) {
	l := newLog()
	ids := map[string]bool{}
	identities := map[[2]string]bool{}
	last := make(chan struct{})
	handler := func(_ context.Context, m messaging.Message) error {
		if m.Headers["last"] != "" {
			close(last)
			return nil
		}
		if !maps.Equal(m.Headers, headers) || m.ID == "" || m.Time.IsZero() || (m.ID != "again" && ids[m.ID]) {
			s.Errorf("got %+v", m)
		}
		if identities[[2]string{m.ID, m.Origin}] {
			s.Errorf("two messages have the ID %q and the Origin %q", m.ID, m.Origin)
		}
		ids[m.ID] = true
		identities[[2]string{m.ID, m.Origin}] = true
		l.done(messaging.Message{Value: m.Value}, false)
		return nil
	}
	one := func(c *messaging.Consumer) { c.Concurrency = 1 }
	stop := s.consume(s.open(), handler, one)
	s.until("all messages are done", func() bool { return l.count() == foreign })
	if err := stop(); err != nil {
		s.Error(err)
	}
	if err := (&messaging.Producer{Broker: s.open()}).Publish(s.Context(), messaging.Message{Topic: s.topic, Headers: map[string]string{"last": "1"}}); err != nil {
		s.Fatal(err)
	}
	s.consume(s.open(), handler, one)
	s.await(last, "timed out waiting for the last message")
	for name, n := range l.seen {
		if n != 1 {
			s.Errorf("message %s was processed %d times", name, n)
		}
	}
}

// Each message that fails permanently becomes a dead letter.
func (s *suite) foreignDeadLetters(map[string]string) {
	l, failed := newLog(), newLog()
	var fixed atomic.Bool
	b := s.open()
	s.consume(b, func(_ context.Context, m messaging.Message) error {
		if fixed.Load() {
			l.done(messaging.Message{Value: m.Value}, false)
			return nil
		}
		failed.done(messaging.Message{Value: m.Value}, false)
		return messaging.Permanent(errors.New("no such customer"))
	})
	s.until("all have failed", func() bool { return failed.count() == foreign })
	fixed.Store(true)
	back := 0
	// A message whose lease has expired can have two dead letters, so their number does not show that each message has one.
	s.until("all dead letters are redriven and done", func() bool {
		n, err := messaging.Redrive(s.Context(), b, s.topic, "g")
		if err != nil {
			s.Error(err)
		}
		back += n
		return back >= foreign && l.count() == foreign
	})
}
