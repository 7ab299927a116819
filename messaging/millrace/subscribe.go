package millrace

import (
	"context"
	"crypto/rand"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
)

// Subscribe implements messaging.Broker.
func (b *Broker) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	has, err := b.abilities(ctx)
	if err != nil {
		return nil, err
	}
	if s.Group == "" {
		return b.listen(ctx, s)
	}
	m := &member{Broker: b, reader: newReader(b.client), s: s, has: has, name: "m-" + rand.Text()[:12], queues: map[string]bool{}}
	for _, topic := range s.Topics {
		if err := m.join(ctx, topic); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// member is a consumer of a group.
type member struct {
	*Broker
	reader reader
	s      messaging.Subscription
	has    *abilities
	name   string
	queues map[string]bool // topics in which the group is a work queue
	swept  time.Time       // the time of the last sweep
	turn   int             // counts reads, to choose the next topic if each is read separately
}

// maxDeliveries is the largest number that DEADLETTER takes.
const maxDeliveries = 1_000_000

// join creates the group of a topic if there is none, and makes it a work queue if the server has these.
func (m *member) join(ctx context.Context, topic string) error {
	from := "0"
	if m.s.FromNow {
		from = "$"
	}
	err := m.client.XGroupCreateMkStream(ctx, topic, m.s.Group, from).Err()
	if err != nil && !strings.HasPrefix(err.Error(), "BUSYGROUP") {
		return m.Failure(err)
	}
	if !m.has.queues {
		return nil
	}
	args := []any{"XQ.SET", topic, "GROUP", m.s.Group, "ACKWAIT", max(m.s.Lease.Milliseconds(), 100)}
	if letters := m.letters(topic); letters != topic && sameSlot(topic, letters) {
		attempts := m.s.Attempts
		if attempts <= 0 || attempts > maxDeliveries { // still the server makes the letters of permanent errors, and can give them back
			attempts = maxDeliveries
		}
		args = append(args, "DEADLETTER", attempts, letters)
		m.queues[topic] = true
	}
	return m.Failure(m.client.Do(ctx, append(args, "ORDERBY", fieldKey)...).Err())
}

// letters returns the topic for dead letters. By default it is in the same slot as its topic, so that the server can move a
// message there in one step.
func (m *member) letters(topic string) string {
	if m.s.DeadLetter == "" {
		topic = Tagged(topic)
	}
	return m.s.Letters(topic)
}

// Tagged returns the topic with a hash tag. Keys whose names begin with it are in the hash slot of the topic.
func Tagged(topic string) string {
	if strings.Contains(topic, "{") {
		return topic
	}
	return "{" + topic + "}"
}

// sameSlot reports whether two keys are certain to be in one hash slot.
func sameSlot(a, b string) bool { return tag(a) == tag(b) }

// tag returns the part of a key that decides its slot.
func tag(key string) string {
	if _, rest, is := strings.Cut(key, "{"); is {
		if of, _, is := strings.Cut(rest, "}"); is && of != "" {
			return of
		}
	}
	return key
}

// Close implements messaging.Source. It deletes the consumer unless messages are pending for it.
func (m *member) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, topic := range m.s.Topics {
		p, err := m.client.XPendingExt(ctx, &redis.XPendingExtArgs{Stream: topic, Group: m.s.Group, Start: "-", End: "+", Count: 1, Consumer: m.name}).Result()
		if err == nil && len(p) == 0 {
			m.client.XGroupDelConsumer(ctx, topic, m.s.Group, m.name) // an error: an unused consumer does no harm
		}
	}
	return nil
}

// listener gets all new messages, without a group.
type listener struct {
	*Broker
	reader reader
	topics []string
	last   []string // the last ID of each
}

func (b *Broker) listen(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	l := &listener{Broker: b, reader: newReader(b.client), topics: s.Topics}
	for _, topic := range s.Topics {
		newest, err := b.client.XRevRangeN(ctx, topic, "+", "-", 1).Result()
		if err != nil {
			return nil, b.Failure(err)
		}
		last := "0-0"
		if len(newest) > 0 {
			last = newest[0].ID
		}
		l.last = append(l.last, last)
	}
	return l, nil
}

// Receive implements messaging.Source.
func (l *listener) Receive(ctx context.Context, most int) (out []*messaging.Delivery, err error) {
	out, err = l.reader.read(ctx, []any{"xread", "count", max(most/len(l.topics), 1)}, time.Second, l.topics, l.last)
	for _, d := range out {
		for at, topic := range l.topics {
			if topic == d.Topic {
				l.last[at] = d.Receipt.(receipt).id
			}
		}
	}
	return out, l.Failure(err)
}

// Ack implements messaging.Source.
func (l *listener) Ack(context.Context, ...*messaging.Delivery) error { return nil }

// Renew implements messaging.Source.
func (l *listener) Renew(context.Context, ...*messaging.Delivery) ([]*messaging.Delivery, error) {
	return nil, nil
}

// Bury implements messaging.Source. Nobody else is waiting for the message.
func (l *listener) Bury(context.Context, *messaging.Delivery, error) error { return nil }

// Release implements messaging.Source.
func (l *listener) Release(context.Context, ...*messaging.Delivery) error { return nil }

// Close implements messaging.Source.
func (l *listener) Close() error { return nil }
