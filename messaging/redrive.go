package messaging

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"
)

// Redriver is a Broker whose system gives dead letters back itself.
type Redriver interface {
	Redrive(ctx context.Context, topic, group string) (moved int, err error)
}

// Redrive gives the dead letters of a topic back to the group that gave them up, in their order. Other groups do not get them
// again. It reads the present letters as a group of the same name in the topic for dead letters. In systems where a new group
// gets no older messages, such as RabbitMQ, that group exists from the first letter on.
func Redrive(ctx context.Context, b Broker, topic, group string) (moved int, err error) {
	if r, is := b.(Redriver); is {
		return r.Redrive(ctx, topic, group)
	}
	return RedriveFrom(ctx, b, topic+deadSuffix, topic, group)
}

// RedriveFrom is Redrive for dead letters in a topic of another name.
func RedriveFrom(ctx context.Context, b Broker, dead, topic, group string) (moved int, err error) {
	source, err := b.Subscribe(ctx, Subscription{Topics: []string{dead}, Group: group, DeadLetter: dead, Lease: usualLease, Attempts: -1})
	if err != nil {
		return 0, err
	}
	defer source.Close()
	given := map[string]bool{} // the IDs of messages that were given back
	for {
		letters, err := source.Receive(ctx, 100)
		if err != nil || len(letters) == 0 {
			return moved, err
		}
		for i, d := range letters {
			if given[d.Headers[headerDeadID]] { // it has failed again: all present letters were before it
				return moved, errors.Join(source.Ack(ctx, letters[:i]...), source.Release(ctx, letters[i:]...))
			}
			if d.Headers[headerDeadGroup] == group {
				m := redriven(d.Message, topic, group)
				if err := b.Publish(ctx, m); err != nil {
					return moved, fmt.Errorf("give back %s: %w", d.ID, err)
				}
				given[m.ID] = true
				moved++
			}
		}
		if err := source.Ack(ctx, letters...); err != nil {
			return moved, err
		}
	}
}

// redriven returns the original message of a dead letter. It has a new ID, as the system would drop the old one as a duplicate.
func redriven(m Message, topic, group string) Message {
	m.ID = fmt.Sprintf("%s.%s", m.ID, m.Headers[headerDeadTime])
	m.DedupKey = m.Origin
	m.Headers = maps.Clone(m.Headers)
	maps.DeleteFunc(m.Headers, func(name, _ string) bool { return strings.HasPrefix(name, "dead-") })
	m.Headers[headerRedrive] = group
	m.Topic, m.Time = topic, time.Now()
	return m
}
