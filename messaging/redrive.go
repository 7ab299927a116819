package messaging

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/millrace-io/millrace/messaging/internal/marks"
)

// Redriver is a Broker whose system can redrive dead letters natively.
type Redriver interface {
	Redrive(ctx context.Context, topic, group string) (moved int, err error)
}

// Republisher is a Broker whose retention can delete unfinished messages to make space for new ones.
type Republisher interface {
	// Republish publishes a message, unless retention would then delete one that any group has yet to finish.
	Republish(context.Context, Message) error
}

// Redrive returns the dead letters of a topic to the group that dead-lettered them, in order. Other groups do not receive them again.
// It reads the existing dead letters through a group of the same name on the dead-letter topic. In systems where a new group receives
// no older messages, such as RabbitMQ, that group is created before the first dead letter.
//
// On Millrace, it can stop with a FULL error, as XQ.REDRIVE does. Call it again when the consumers
// have caught up.
func Redrive(ctx context.Context, b Broker, topic, group string) (moved int, err error) {
	if r, is := b.(Redriver); is {
		return r.Redrive(ctx, topic, group)
	}
	return RedriveFrom(ctx, b, topic+deadSuffix, topic, group)
}

// RedriveFrom is like Redrive, for a custom dead-letter topic. It publishes copies, and acknowledges
// the dead letters in its group, which does not delete them from a stream. If the broker is a
// Republisher and the topic has no space for all, it returns an error; the next call continues.
//
// On Millrace, that error is FULL, and occurs if the copies would exceed the topic's MAXLEN or
// MAXBYTES without ACKED. Call again when the consumers have caught up. RedriveFrom rejects a topic
// with UNIQUEBY or COMPACTBY, if the user may read those settings, because a copy could absorb or
// replace later messages: use the default dead-letter topic there.
func RedriveFrom(ctx context.Context, b Broker, dead, topic, group string) (moved int, err error) {
	source, err := b.Subscribe(ctx, Subscription{Topics: []string{dead}, Group: group, DeadLetter: dead, Lease: defaultLease, Attempts: -1})
	if err != nil {
		return 0, err
	}
	defer source.Close()
	publish := func(ctx context.Context, m Message) error { return b.Publish(ctx, m) }
	if r, is := b.(Republisher); is {
		publish = r.Republish
	}
	redrivenIDs := map[string]bool{} // IDs of the messages redriven so far
	for {
		deadLetters, err := source.Receive(ctx, 100)
		if err != nil || len(deadLetters) == 0 {
			return moved, err
		}
		stopAt := func(i int) error {
			return errors.Join(source.Ack(ctx, deadLetters[:i]...), source.Release(ctx, deadLetters[i:]...))
		}
		for i, d := range deadLetters {
			// If a redriven message has failed again, all the original dead letters have been read. A dead
			// letter that the server has created keeps the ID of its message.
			if redrivenIDs[d.Headers[headerDeadID]] || redrivenIDs[d.ID] {
				return moved, stopAt(i)
			}
			if d.Headers[headerDeadGroup] == group {
				m := redriven(d.Message, topic, group)
				if err := publish(marks.WithRelay(ctx, marks.Relay{}), m); err != nil {
					return moved, errors.Join(fmt.Errorf("redrive %s: %w", d.ID, err), stopAt(i))
				}
				redrivenIDs[m.ID] = true
				moved++
			}
		}
		if err := source.Ack(ctx, deadLetters...); err != nil {
			return moved, err
		}
	}
}

// redriven returns the original message of a dead letter. It gets a new ID, because the system would drop the old one as a duplicate.
func redriven(m Message, topic, group string) Message {
	m.ID = fmt.Sprintf("%s.%s", m.ID, m.Headers[headerDeadTime])
	m.DedupKey = m.Origin
	m.Headers = maps.Clone(m.Headers)
	maps.DeleteFunc(m.Headers, func(name, _ string) bool { return strings.HasPrefix(name, "dead-") })
	m.Headers[headerRedrive] = group
	m.Topic, m.Time = topic, time.Now()
	return m
}
