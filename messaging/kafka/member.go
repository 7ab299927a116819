package kafka

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/millrace-io/millrace/messaging"
)

// member is a client that belongs to a group or, without a group, receives all messages.
type member struct {
	b      *Broker
	s      messaging.Subscription
	client *kgo.Client

	committing sync.Mutex // held during a commit, whose offsets must not reach a recreated topic

	mu          sync.Mutex
	parts       map[topicPartition]*part // the partitions that are assigned to this member
	deleted     map[string]bool          // topics that the next Receive must read anew
	generations map[string]int           // how often each topic was read anew
}

// topicPartition is a partition of a topic.
type topicPartition struct {
	topic     string
	partition int32
}

// receipt identifies a message by its partition and offset.
type receipt struct {
	topicPartition
	offset     int64
	generation int
}

// part holds the uncommitted messages received from a partition, in order.
type part struct {
	records []*kgo.Record
	done    map[int64]bool
}

// Subscribe implements messaging.Broker. Each member has its own client.
func (b *Broker) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	m := &member{b: b, s: s, parts: map[topicPartition]*part{}, deleted: map[string]bool{}, generations: map[string]int{}}
	opts := []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted())} // first, so that the program's options override it
	opts = append(opts, b.opts...)
	opts = append(opts, kgo.ConsumeTopics(s.Topics...))
	if s.Group == "" {
		opts = append(opts, kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	} else {
		from, err := b.prepare(ctx, &s)
		if err != nil {
			return nil, err
		}
		// After a loss of brokers a group's offset may be gone. Messages are then redelivered rather than skipped.
		opts = append(opts, kgo.ConsumeStartOffset(from), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
			kgo.ConsumerGroup(s.Group), kgo.DisableAutoCommit(), kgo.OnPartitionsRevoked(m.revoked), kgo.OnPartitionsLost(m.lost))
	}
	var err error
	if m.client, err = kgo.NewClient(opts...); err != nil {
		return nil, messaging.Permanent(err)
	}
	return m, nil
}

// revoked is called before the partitions are reassigned. The new members start after the committed offsets.
func (m *member) revoked(ctx context.Context, c *kgo.Client, gone map[string][]int32) {
	_ = m.commit(ctx) // uncommitted messages are redelivered
	m.lost(ctx, c, gone)
}

func (m *member) lost(_ context.Context, _ *kgo.Client, gone map[string][]int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for topic, partitions := range gone {
		for _, p := range partitions {
			delete(m.parts, topicPartition{topic, p})
		}
	}
}

// Receive implements messaging.Source.
func (m *member) Receive(ctx context.Context, limit int) (out []*messaging.Delivery, err error) {
	m.restartDeleted()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	fetches := m.client.PollRecords(ctx, limit)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range fetches.Records() {
		at := topicPartition{r.Topic, r.Partition}
		p := m.parts[at]
		if p == nil {
			p = &part{done: map[int64]bool{}}
			m.parts[at] = p
		}
		p.records = append(p.records, r)
		out = append(out, &messaging.Delivery{Message: message(r), Receipt: receipt{at, r.Offset, m.generations[r.Topic]}})
	}
	for _, e := range fetches.Errors() {
		if errors.Is(e.Err, kerr.UnknownTopicID) {
			m.deleted[e.Topic] = true
		} else if !errors.Is(e.Err, context.DeadlineExceeded) && !errors.Is(e.Err, context.Canceled) {
			err = e.Err
		}
	}
	return out, failure(err)
}

// restartDeleted makes the client read the topics that now have the names of deleted ones. Otherwise it never would.
func (m *member) restartDeleted() {
	m.mu.Lock()
	topics := slices.Collect(maps.Keys(m.deleted))
	m.mu.Unlock()
	if topics == nil {
		return
	}
	m.committing.Lock()
	m.mu.Lock()
	maps.DeleteFunc(m.parts, func(at topicPartition, _ *part) bool { return slices.Contains(topics, at.topic) })
	for _, topic := range topics {
		delete(m.deleted, topic)
		m.generations[topic]++
	}
	m.mu.Unlock()
	m.committing.Unlock()
	m.client.PurgeTopicsFromClient(topics...)
	m.client.AddConsumeTopics(topics...)
}

// isCurrentLocked reports whether a message is not from a topic that was deleted since.
func (m *member) isCurrentLocked(r receipt) bool { return r.generation == m.generations[r.topic] }

// Ack implements messaging.Source.
func (m *member) Ack(ctx context.Context, ds ...*messaging.Delivery) error {
	if m.s.Group == "" {
		return nil
	}
	m.mu.Lock()
	for _, d := range ds {
		r := d.Receipt.(receipt)
		if p := m.parts[r.topicPartition]; p != nil && m.isCurrentLocked(r) {
			p.done[r.offset] = true
		}
	}
	m.mu.Unlock()
	return failure(m.commit(ctx))
}

// commit commits each partition up to its oldest unfinished message.
func (m *member) commit(ctx context.Context) error {
	m.committing.Lock()
	defer m.committing.Unlock()
	m.mu.Lock()
	var last []*kgo.Record
	for at, p := range m.parts {
		n := 0
		for n < len(p.records) && p.done[p.records[n].Offset] {
			n++
		}
		if n > 0 && !m.deleted[at.topic] {
			last = append(last, p.records[n-1])
		}
	}
	m.mu.Unlock()
	if len(last) == 0 {
		return nil
	}
	if err := m.commitRecords(ctx, last); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range last {
		p := m.parts[topicPartition{r.Topic, r.Partition}]
		for p != nil && len(p.records) > 0 && p.records[0].Offset <= r.Offset {
			delete(p.done, p.records[0].Offset)
			p.records = p.records[1:]
		}
	}
	return nil
}

// commitRecords succeeds for a deleted topic too, and records it. Its messages would otherwise fill the consumer.
func (m *member) commitRecords(ctx context.Context, records []*kgo.Record) error {
	err := m.client.CommitRecords(ctx, records...)
	if !errors.Is(err, kerr.UnknownTopicID) {
		return err
	}
	if len(records) > 1 { // the error does not name the topic
		return errors.Join(m.commitRecords(ctx, records[:1]), m.commitRecords(ctx, records[1:]))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.deleted[records[0].Topic] = true
	return nil
}

// Renew implements messaging.Source. The client sends heartbeats to Kafka by itself. A member can only lose whole partitions.
func (m *member) Renew(_ context.Context, ds ...*messaging.Delivery) (lost []*messaging.Delivery, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, d := range ds {
		// Nobody else can receive the messages of a deleted topic.
		if r := d.Receipt.(receipt); m.s.Group != "" && m.isCurrentLocked(r) && m.parts[r.topicPartition] == nil {
			lost = append(lost, d)
		}
	}
	return lost, nil
}

// Release implements messaging.Source. The messages are not committed, so they go to the next member that gets the partition.
func (m *member) Release(context.Context, ...*messaging.Delivery) error { return nil }

// Bury implements messaging.Source.
func (m *member) Bury(ctx context.Context, d *messaging.Delivery, cause error) error {
	deadLetter := messaging.Letter(d, m.s, cause)
	err := m.b.Publish(ctx, deadLetter)
	if errors.Is(err, kerr.MessageTooLarge) {
		if err = m.b.makeSpaceFor(ctx, &deadLetter); err == nil {
			err = m.b.Publish(ctx, deadLetter)
		}
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) { // for the next attempt
		err = errors.Join(err, m.b.createDeadLetterTopics(ctx, &m.s))
	}
	if err != nil {
		return err
	}
	return m.Ack(ctx, d)
}

// Close implements messaging.Source.
func (m *member) Close() error {
	m.client.Close()
	return nil
}
