package millrace

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
)

// This file lets large messages cross a slow link.

const (
	maxReadBytes = 1 << 20  // a read still returns one larger entry
	slowestRate  = 16 << 10 // in bytes per second
)

// maxBlock returns how long a read waits for entries. A read that takes a third longer is in transit.
func (m *member) maxBlock() time.Duration {
	if !m.has.millrace || m.Settings().Lease <= 0 {
		return time.Second
	}
	return min(max(m.Settings().Lease/4, 250*time.Millisecond), time.Second)
}

// renewInTransit renews the leases of entries whose reply is still arriving, until stop is called.
func (m *member) renewInTransit(ctx context.Context) (stop func()) {
	if !m.has.millrace {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	began, interval := time.Now(), max(m.Settings().Lease, time.Second)/3
	timer := time.AfterFunc(interval, func() {
		for ticks := time.Tick(interval); ctx.Err() == nil; {
			for _, topic := range m.s.Topics {
				m.renewSince(ctx, topic, began)
			}
			select {
			case <-ticks:
			case <-ctx.Done():
			}
		}
	})
	return func() {
		timer.Stop()
		cancel()
	}
}

// renewSince renews the entries that were delivered or renewed after a time. An older one may be from
// a lost reply, and must time out. Errors are ignored: the read reports an outage.
func (m *member) renewSince(ctx context.Context, topic string, began time.Time) {
	const margin = 100 * time.Millisecond // for the resolution of the server's clock
	var ids []string
	for _, p := range m.client.XPendingExt(ctx, m.pending(topic, "-", "+")).Val() {
		if p.Idle <= time.Since(began)+margin {
			ids = append(ids, p.ID)
		}
	}
	if ids != nil {
		m.client.Do(ctx, m.touch(topic, ids...)...)
	}
}

// pending selects the member's pending entries in a range.
func (m *member) pending(topic, start, end string) *redis.XPendingExtArgs {
	return &redis.XPendingExtArgs{Stream: topic, Group: m.s.Group, Consumer: m.name, Start: start, End: end, Count: maxHeld}
}

// clientFor returns the client for a write of a size, and a function to call after the write. Socket
// buffers hide the progress of a write, so the timeout grows with the size instead. It does so only
// after a slow write, because that delays the detection of a failed server.
func (b *Broker) clientFor(size int) (client redis.UniversalClient, sent func()) {
	c, is := b.client.(*redis.Client)
	if !is || size < slowestRate || c.Options().ReadTimeout <= 0 {
		return b.client, func() {}
	}
	began, timeout := time.Now(), c.Options().ReadTimeout
	if last := b.slow.Load(); last != nil && time.Since(*last) < time.Minute {
		c = c.WithTimeout(timeout + time.Duration(size/slowestRate)*time.Second)
	}
	return c, func() {
		if time.Since(began) > timeout/2 {
			b.slow.Store(new(time.Now()))
		}
	}
}

func payloadSize(msgs []messaging.Message) (size int) {
	for i := range msgs {
		size += len(msgs[i].Value)
		for _, value := range msgs[i].Headers {
			size += len(value)
		}
	}
	return size
}
