package outbox

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
	"github.com/millrace-io/millrace/storage/log"
)

// Run forwards messages until ctx is done, and then returns nil. While the target is unavailable, it retries indefinitely. It returns
// earlier only if the directory can no longer be read or written.
func (o *Outbox) Run(ctx context.Context) error {
	if !o.running.TryLock() {
		return messaging.ErrRunning
	}
	defer o.running.Unlock()
	ctx, stop := context.WithCancel(ctx)
	var background sync.WaitGroup
	background.Go(func() { _ = o.log.Run(ctx) }) // always returns nil
	defer background.Wait()
	defer stop()

	o.retryTicker = time.NewTicker(time.Hour)
	defer o.retryTicker.Stop()
	err := o.retry(ctx)
	for ; ctx.Err() == nil; err = o.forward(ctx) {
		if errors.Is(err, log.ErrNoSpace) {
			o.stall(err)
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		} else if err != nil {
			return err
		}
	}
	return nil
}

// The limits of one forwarded batch.
const (
	maxRecords    = 100
	maxBatchBytes = 1 << 20
)

// forward makes one attempt to forward the oldest messages. If there are none, it blocks until some arrive.
func (o *Outbox) forward(ctx context.Context) error {
	limit := maxRecords
	if o.singles > 0 {
		limit = 1
		o.singles--
	}
	records, err := oldest(o.waiting, limit)
	if err != nil {
		return err
	}
	if len(records) == 0 {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-o.arrived:
			return o.log.Err()
		case <-o.retryTicker.C:
			return o.retry(ctx)
		}
	}
	err = o.publish(ctx, records)
	switch {
	case err == nil:
		o.stall(nil)
		if err := o.drop(o.waiting, records[len(records)-1].index); err != nil {
			return err
		}
		return o.compact()
	case len(records) > 1:
		o.singles = len(records)
	case messaging.Classify(err) == messaging.Hopeless:
		return o.refuse(records[0], err)
	case ctx.Err() == nil:
		o.stall(err)
	}
	return o.log.Err()
}

// window is the deduplication window that the outbox asks of its target. An outage can begin between
// a write and its confirmation, and the messages are resent when it ends.
const window = 24 * time.Hour

// messageKey identifies a message as the target's deduplication does.
type messageKey struct{ topic, identity string }

// storedKeys are the waiting messages that the target has confirmed.
type storedKeys map[messageKey]bool

// publish publishes the messages of records, except those that a failed attempt has stored. A topic
// can stay full for longer than the target remembers their IDs.
func (o *Outbox) publish(ctx context.Context, records []record) error {
	stored := *o.stored
	var msgs []messaging.Message
	var all, sent []messageKey
	for _, r := range records {
		for _, m := range r.msgs {
			key := messageKey{m.Topic, m.Identity()}
			all = append(all, key)
			if m.ID == "" || !stored[key] {
				msgs, sent = append(msgs, m), append(sent, key)
			}
		}
	}
	producer := messaging.Producer{Broker: o.target}
	err := producer.Publish(marks.WithRelay(ctx, marks.Relay{Window: window}), msgs...)
	var partial *messaging.PartialError
	switch {
	case err == nil, len(records) == 1 && messaging.Classify(err) == messaging.Hopeless:
		for _, key := range all { // the records leave the queue
			delete(stored, key)
		}
	case errors.As(err, &partial) && partial.Broker == o.target:
		for i, is := range partial.Stored {
			stored[sent[i]] = stored[sent[i]] || is
		}
	}
	return err
}

// stall logs once when forwarding stalls, and once when it resumes. A nil error means that forwarding works.
func (o *Outbox) stall(why error) {
	switch {
	case why != nil && !o.stalled:
		o.Logger.Warn("cannot forward messages from the outbox; retrying", "err", why)
	case why == nil && o.stalled:
		o.Logger.Info("outbox forwarding resumed")
	}
	o.stalled = why != nil
}

// oldest returns the oldest records of a group.
func oldest(g *log.Group, limit int) (records []record, err error) {
	size := 0
	for i, last := g.FirstIndex(), g.LastIndex(); i > 0 && i <= last && len(records) < limit && size < maxBatchBytes; i++ {
		r, err := get(g, i)
		if err != nil {
			return nil, err
		}
		records, size = append(records, r), size+r.size
	}
	return records, nil
}

// drop removes the records of a group up to an index, and the segments that are no longer needed.
func (o *Outbox) drop(g *log.Group, upto uint64) error {
	if err := g.TruncateFront(upto); err != nil {
		return err
	}
	return o.log.Collect(func(log.GroupID) uint64 { return math.MaxUint64 })
}
