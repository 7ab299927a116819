package millrace

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/messaging"
)

// maxHeld is how many messages a member may hold.
const maxHeld = 1 << 20

// receipt identifies an entry of a topic.
type receipt struct{ topic, id string }

// Receive implements messaging.Source.
func (m *member) Receive(ctx context.Context, limit int) ([]*messaging.Delivery, error) {
	defer m.renewInTransit(ctx)()
	receive := m.receive
	if m.Serial {
		receive = m.receiveSerial
	}
	out, err := receive(ctx, limit)
	m.acceptLeftovers(ctx, out)
	m.markSuspects(ctx, out)
	return out, err
}

func (m *member) receive(ctx context.Context, limit int) (out []*messaging.Delivery, err error) {
	topics := m.s.Topics
	if _, cluster := m.client.(*redis.ClusterClient); cluster { // in a cluster, read one topic per call: the topics may be on different servers
		topics = topics[m.turn%len(topics):][:1]
		m.turn++
	}
	if m.released.Swap(false) {
		m.swept = time.Time{}
	}
	if !m.has.claims && time.Since(m.swept) > m.Settings().Lease/2 {
		for _, topic := range topics {
			if out, err = m.sweep(ctx, out, topic, limit-len(out)); err != nil {
				return out, err
			}
		}
		if len(out) < limit {
			m.swept = time.Now()
		}
		if len(out) > 0 {
			return out, nil
		}
	}
	command := []any{"xreadgroup", "group", m.s.Group, m.name}
	if m.has.maxCount {
		command = append(command, "maxcount", limit, "maxsize", maxReadBytes)
	} else {
		command = append(command, "count", max(limit/len(topics), 1))
	}
	if lease := m.rules.Load().longestLease; m.has.claims && lease > 0 { // Millrace itself enforces a shorter one
		command = append(command, "claim", lease.Milliseconds())
	}
	block := m.maxBlock() / time.Duration(max(1, len(m.s.Topics)/len(topics)))
	out, err = m.readNew(ctx, command, block, topics)
	switch {
	case errcode.Is(err, errcode.NoGroup):
		if err := m.rejoin(ctx); err != nil {
			return nil, err
		}
		return nil, fmt.Errorf("the consumer group was deleted and is being recreated: %s", err)
	case errors.Is(err, os.ErrDeadlineExceeded):
		m.links.retire() // otherwise each pooled connection would time out in turn
		return nil, m.Failure(err)
	case err != nil:
		return nil, m.Failure(err)
	}
	return out, nil
}

// sweep claims the messages of dead members, on servers where XREADGROUP lacks CLAIM.
func (m *member) sweep(ctx context.Context, out []*messaging.Delivery, topic string, limit int) ([]*messaging.Delivery, error) {
	for start := "0-0"; limit > 0; {
		reply, err := m.client.Do(ctx, "xautoclaim", topic, m.s.Group, m.name, m.Settings().Lease.Milliseconds(), start, "count", limit).Result()
		if err != nil {
			return out, m.Failure(err)
		}
		next, entries, err := parseNamedEntries(reply)
		if err != nil {
			return out, err
		}
		if len(entries) > 0 {
			counts, err := m.client.XPendingExt(ctx, m.pending(topic, entries[0].id, entries[len(entries)-1].id)).Result()
			if err != nil {
				return out, m.Failure(err)
			}
			byID := map[string]int64{}
			for _, p := range counts {
				byID[p.ID] = p.RetryCount
			}
			for i := range entries {
				entries[i].deliveries = max(byID[entries[i].id]-1, 0)
				out = append(out, entries[i].delivery(topic, m.reader.filter))
			}
			limit -= len(entries)
		}
		start = next
		if next == "0-0" {
			break
		}
	}
	return out, nil
}

// byTopic calls f for the IDs of each topic.
func byTopic(ds []*messaging.Delivery, f func(topic string, ids []string) error) error {
	for len(ds) > 0 {
		topic := ds[0].Receipt.(receipt).topic
		var ids []string
		var others []*messaging.Delivery
		for _, d := range ds {
			if r := d.Receipt.(receipt); r.topic == topic {
				ids = append(ids, r.id)
			} else {
				others = append(others, d)
			}
		}
		if err := f(topic, ids); err != nil {
			return err
		}
		ds = others
	}
	return nil
}

// Ack implements messaging.Source.
func (m *member) Ack(ctx context.Context, ds ...*messaging.Delivery) error {
	ds, err := m.ackResults(ctx, ds)
	if err != nil {
		return err
	}
	return byTopic(ds, func(topic string, ids []string) error {
		return m.Failure(m.client.XAck(ctx, topic, m.s.Group, ids...).Err())
	})
}

// Renew implements messaging.Source.
func (m *member) Renew(ctx context.Context, ds ...*messaging.Delivery) (lost []*messaging.Delivery, err error) {
	kept := map[receipt]bool{}
	err = byTopic(ds, func(topic string, ids []string) error {
		if m.has.millrace {
			states, err := m.client.Do(ctx, m.touch(topic, ids...)...).Int64Slice()
			for i, state := range states {
				kept[receipt{topic, ids[i]}] = state == 1
			}
			return m.Failure(err)
		}
		// XCLAIM renews the leases. MinIdle skips a message that was redelivered to another member meanwhile, because its idle time is
		// shorter.
		mine, err := m.client.XClaimJustID(ctx, &redis.XClaimArgs{Stream: topic, Group: m.s.Group, Consumer: m.name, MinIdle: m.Settings().Lease / 5, Messages: ids}).Result()
		for _, id := range mine {
			kept[receipt{topic, id}] = true
		}
		return m.Failure(err)
	})
	if err != nil {
		return nil, err
	}
	for _, d := range ds {
		if !kept[d.Receipt.(receipt)] {
			lost = append(lost, d)
		}
	}
	m.markCancelled(ctx, lost)
	return lost, nil
}

// touch returns the command that renews the leases of entries.
func (m *member) touch(topic string, ids ...string) []any {
	args := []any{"XQ.TOUCH", topic, m.s.Group, m.name, "IDS", len(ids)}
	for _, id := range ids {
		args = append(args, id)
	}
	return args
}

// stillHeld returns the messages that the member still holds, for commands that do not check the
// owner. It acknowledges the cancelled ones.
func (m *member) stillHeld(ctx context.Context, ds ...*messaging.Delivery) ([]*messaging.Delivery, error) {
	if !m.has.millrace {
		return ds, nil
	}
	lost, err := m.Renew(ctx, ds...)
	if errcode.Is(err, errcode.NoGroup) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	held := slices.DeleteFunc(slices.Clone(ds), func(d *messaging.Delivery) bool { return slices.Contains(lost, d) })
	cancelled := slices.DeleteFunc(lost, func(d *messaging.Delivery) bool { return !d.Cancelled })
	return held, m.Ack(ctx, cancelled...)
}

// Release implements messaging.Source.
func (m *member) Release(ctx context.Context, ds ...*messaging.Delivery) error {
	defer m.released.Store(true)
	ds, err := m.stillHeld(ctx, ds...)
	if err != nil {
		return err
	}
	_, err = m.client.Pipelined(ctx, func(p redis.Pipeliner) error {
		for _, d := range ds {
			r, count := d.Receipt.(receipt), uint64(max(d.Attempt-1, 0))
			if owner := m.releaser(r.topic); owner != m.name {
				p.Do(ctx, "XCLAIM", r.topic, m.s.Group, owner, 0, r.id, "JUSTID")
			}
			if d.Batch != "" { // the first release frees the whole batch, so the others must check the owner
				p.Do(ctx, "XQ.NACK", r.topic, m.s.Group, m.name, "SILENT", "IDS", 1, r.id)
			} else if m.has.nacks {
				p.XNack(ctx, &redis.XNackArgs{Stream: r.topic, Group: m.s.Group, Mode: "SILENT", IDs: []string{r.id}, RetryCount: &count})
			} else {
				p.Do(ctx, "XCLAIM", r.topic, m.s.Group, m.name, 0, r.id, "IDLE", m.Settings().Lease.Milliseconds(), "RETRYCOUNT", count, "JUSTID")
			}
		}
		return nil
	})
	return m.Failure(err)
}

// releaser returns the consumer that must own a message when the member releases or dead-letters it.
// With EXCLUSIVE and no ORDERBY, the server also releases the owner's later messages, which this
// member may be running already. A second consumer that owns nothing else prevents that.
func (m *member) releaser(topic string) string {
	if m.rulesOf(topic).serial {
		return m.name + ".release"
	}
	return m.name
}
