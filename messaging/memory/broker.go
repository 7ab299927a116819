package memory

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// Broker holds messages in memory. The zero value is ready to use.
type Broker struct {
	// Fail is called before each operation: "publish", "subscribe", "ack", "bury". If it returns an error, the operation fails.
	// It must be set before the Broker is used.
	Fail func(op string, m messaging.Message) error

	mu      sync.Mutex
	topics  map[string]*topic
	changed chan struct{} // closed and replaced at each change
	members int
}

// topic holds all messages that were published to it.
type topic struct {
	messages []messaging.Message
	ids      map[string]bool
	groups   map[string]*group
}

// Publish implements messaging.Broker. It drops a message whose ID and DedupKey are already in the topic.
func (b *Broker) Publish(_ context.Context, msgs ...messaging.Message) error {
	for _, m := range msgs {
		if err := b.fail("publish", m); err != nil {
			return err
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, m := range msgs {
		b.addLocked(m)
	}
	b.notifyLocked()
	return nil
}

func (b *Broker) addLocked(m messaging.Message) {
	t := b.topicLocked(m.Topic)
	if t.ids[m.Identity()] {
		return
	}
	t.ids[m.Identity()] = true
	m.Attempt, m.Shard, m.Plain = 0, 0, false
	m.Origin, m.DedupKey = m.DedupKey, ""
	t.messages = append(t.messages, m)
}

func (b *Broker) fail(op string, m messaging.Message) error {
	if b.Fail == nil {
		return nil
	}
	return b.Fail(op, m)
}

func (b *Broker) topicLocked(name string) *topic {
	if b.topics == nil {
		b.topics = map[string]*topic{}
	}
	t := b.topics[name]
	if t == nil {
		t = &topic{ids: map[string]bool{}, groups: map[string]*group{}}
		b.topics[name] = t
	}
	return t
}

// notifyLocked wakes all waiting goroutines.
func (b *Broker) notifyLocked() {
	if b.changed != nil {
		close(b.changed)
	}
	b.changed = make(chan struct{})
}

// waitLocked returns a channel that is closed at the next change.
func (b *Broker) waitLocked() <-chan struct{} {
	if b.changed == nil {
		b.changed = make(chan struct{})
	}
	return b.changed
}

// Close implements messaging.Broker. The messages are kept.
func (b *Broker) Close() error { return nil }

// Published returns all messages of a topic.
func (b *Broker) Published(topic string) []messaging.Message {
	b.mu.Lock()
	defer b.mu.Unlock()
	return append([]messaging.Message(nil), b.topicLocked(topic).messages...)
}

// awaitTimeout is how long Await and AwaitAcked wait. It is enough for a message that is retried a few times.
const awaitTimeout = time.Minute

// Await waits until n messages were published to a topic, and returns them.
func (b *Broker) Await(t testing.TB, topic string, n int) []messaging.Message {
	t.Helper()
	b.await(t, func() bool { return len(b.topicLocked(topic).messages) >= n }, "%d messages of %s", n, topic)
	return b.Published(topic)
}

// AwaitAcked waits until a group has acknowledged all messages of a topic.
func (b *Broker) AwaitAcked(t testing.TB, topic, group string) {
	t.Helper()
	b.await(t, func() bool {
		of := b.topicLocked(topic)
		g := of.groups[group]
		return g != nil && g.next == len(of.messages) && len(g.open) == 0
	}, "group %s to finish processing %s", group, topic)
}

func (b *Broker) await(t testing.TB, is func() bool, what string, args ...any) {
	t.Helper()
	timeout := time.NewTimer(awaitTimeout)
	defer timeout.Stop()
	for {
		b.mu.Lock()
		done, changed := is(), b.waitLocked()
		b.mu.Unlock()
		if done {
			return
		}
		select {
		case <-changed:
		case <-timeout.C:
			t.Fatalf("timed out waiting for "+what, args...)
		}
	}
}
