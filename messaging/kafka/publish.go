package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/millrace-io/millrace/messaging"
)

const (
	// maxBatched is the size above which a record is published alone. A client's default limit is 1 MB.
	maxBatched = 900_000
	// rememberAbandoned is how long the outcome of an abandoned call is kept, once it is known.
	rememberAbandoned = 100 * time.Second
)

// call is the work of one Publish. It continues after its deadline while a broker is silent, because
// the client cannot withdraw a record that it may have sent.
type call struct {
	done   chan struct{} // closed by the call's goroutine, once stored and err are final
	stored []bool
	err    error
}

// recordID identifies a message for deduplication.
type recordID struct{ topic, identity string }

// outcome is a message of a call.
type outcome struct {
	*call
	index int
}

// Publish implements messaging.Broker. It returns once all in-sync replicas have the messages. If only
// some are stored, it returns a PartialError.
func (b *Broker) Publish(ctx context.Context, msgs ...messaging.Message) error {
	c := &call{done: make(chan struct{}), stored: make([]bool, len(msgs))}
	if err := b.awaitAbandoned(ctx, msgs, c.stored); err != nil {
		return err
	}
	records := make([]*kgo.Record, len(msgs))
	for i := range msgs {
		records[i] = record(&msgs[i])
	}
	go func() {
		defer close(c.done)
		c.err = b.publish(ctx, records, c.stored)
	}()
	if err := c.wait(ctx); err != nil {
		b.abandon(c, msgs)
		return err
	}
	if c.err != nil && slices.Contains(c.stored, true) {
		return &messaging.PartialError{Broker: b, Stored: c.stored, Err: c.err}
	}
	return c.err
}

func (c *call) wait(ctx context.Context) error {
	select {
	case <-c.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("no acknowledgment from Kafka: %w", context.Cause(ctx))
	}
}

// abandon lets the retries of a call's messages find its outcome.
func (b *Broker) abandon(c *call, msgs []messaging.Message) {
	ids := make([]recordID, len(msgs))
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range msgs {
		ids[i] = recordID{msgs[i].Topic, msgs[i].Identity()}
		b.abandoned[ids[i]] = outcome{c, i}
	}
	forget := func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		for _, id := range ids {
			if b.abandoned[id].call == c {
				delete(b.abandoned, id)
			}
		}
	}
	go func() {
		<-c.done
		time.AfterFunc(rememberAbandoned, forget)
	}()
}

// awaitAbandoned waits for the earlier calls with these messages, and sets stored[i] if one has stored message i.
func (b *Broker) awaitAbandoned(ctx context.Context, msgs []messaging.Message, stored []bool) error {
	for i := range msgs {
		b.mu.Lock()
		earlier, found := b.abandoned[recordID{msgs[i].Topic, msgs[i].Identity()}]
		b.mu.Unlock()
		if !found {
			continue
		}
		if err := earlier.wait(ctx); err != nil {
			return err
		}
		stored[i] = earlier.stored[earlier.index]
	}
	return nil
}

// publish publishes the records that are not stored yet, in order.
func (b *Broker) publish(ctx context.Context, records []*kgo.Record, stored []bool) error {
	for len(records) > 0 {
		n := slices.IndexFunc(records, isLarge)
		if n < 0 {
			n = len(records)
		}
		if err := b.publishBatch(ctx, records[:n], stored[:n]); err != nil {
			return err
		}
		n = min(n+1, len(records))
		for i, r := range records[:n] { // those of a rejected batch, and then the large one
			if stored[i] {
				continue
			}
			if err := b.publishAlone(ctx, r); err != nil {
				return err
			}
			stored[i] = true
		}
		records, stored = records[n:], stored[n:]
	}
	return nil
}

func isLarge(r *kgo.Record) bool { return sizeOf(r) > maxBatched }

// sizeOf returns an upper bound for the size of a batch with this record.
func sizeOf(r *kgo.Record) int {
	const perBatch, perHeader = 256, 10
	size := perBatch + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += perHeader + len(h.Key) + len(h.Value)
	}
	return size
}

// publishBatch returns no error for the records of a rejected batch, which remain unstored.
func (b *Broker) publishBatch(ctx context.Context, records []*kgo.Record, stored []bool) (err error) {
	var unsent []*kgo.Record
	for i, r := range records {
		if !stored[i] {
			unsent = append(unsent, r)
		}
	}
	if unsent == nil {
		return nil
	}
	failed := b.batches.produce(ctx, unsent)
	for i, r := range records {
		stored[i] = failed[r] == nil
		if !rejectsBatch(failed[r]) {
			err = cmp.Or(err, failed[r])
		}
	}
	return failure(err)
}

// rejectsBatch reports whether an error is caused by one record, or by the size of its batch. The client then fails every record
// that it has buffered for the partition, including those of other calls of Publish.
func rejectsBatch(err error) bool {
	return isAny(err, kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp)
}

// publishAlone publishes a record in its own batch, so that any error applies to this record.
func (b *Broker) publishAlone(ctx context.Context, r *kgo.Record) error {
	if err := b.soloLock.LockContext(ctx); err != nil {
		return err
	}
	defer b.soloLock.Unlock()
	r = &kgo.Record{Topic: r.Topic, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp} // without the first client's state
	err := b.solo.produce(ctx, []*kgo.Record{r})[r]
	if rejectsBatch(err) {
		return messaging.Permanent(err)
	}
	return failure(err)
}
