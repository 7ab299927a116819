package outbox

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/storage/log"
)

// Run forwards messages until ctx ends, and then returns nil. While the target does not answer, it tries again for as long as it
// takes. It returns earlier only if the folder can't be read or written any more.
func (o *Outbox) Run(ctx context.Context) error {
	if !o.running.TryLock() {
		return messaging.ErrRunning
	}
	defer o.running.Unlock()
	ctx, stop := context.WithCancel(ctx)
	var background sync.WaitGroup
	background.Go(func() { _ = o.log.Run(ctx) }) // it returns nil
	defer background.Wait()
	defer stop()

	o.again = time.NewTicker(time.Hour)
	defer o.again.Stop()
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

// How much is forwarded at a time.
const (
	maxRecords    = 100
	maxBatchBytes = 1 << 20
)

// forward makes one try to pass on the oldest messages. If there are none, it waits until some come.
func (o *Outbox) forward(ctx context.Context) error {
	most := maxRecords
	if o.alone > 0 {
		most = 1
		o.alone--
	}
	records, err := oldest(o.waiting, most)
	if err != nil {
		return err
	}
	if len(records) == 0 {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-o.arrived:
			return o.log.Err()
		case <-o.again.C:
			return o.retry(ctx)
		}
	}
	var msgs []messaging.Message
	for _, r := range records {
		msgs = append(msgs, r.msgs...)
	}
	producer := messaging.Producer{Broker: o.target}
	err = producer.Publish(ctx, msgs...)
	switch {
	case err == nil:
		o.stall(nil)
		if err := o.drop(o.waiting, records[len(records)-1].index); err != nil {
			return err
		}
		return o.compact()
	case len(records) > 1:
		o.alone = len(records)
	case messaging.Classify(err) == messaging.Hopeless:
		return o.refuse(records[0], err)
	case ctx.Err() == nil:
		o.stall(err)
	}
	return o.log.Err()
}

// stall logs once when forwarding does not go on, and once when it does again.
func (o *Outbox) stall(why error) {
	switch {
	case why != nil && !o.stalled:
		o.Logger.Warn("messages wait in the outbox, trying again", "err", why)
	case why == nil && o.stalled:
		o.Logger.Info("messages are forwarded again")
	}
	o.stalled = why != nil
}

// oldest returns the oldest records of a group.
func oldest(g *log.Group, most int) (records []record, err error) {
	size := 0
	for i, last := g.FirstIndex(), g.LastIndex(); i > 0 && i <= last && len(records) < most && size < maxBatchBytes; i++ {
		r, err := get(g, i)
		if err != nil {
			return nil, err
		}
		records, size = append(records, r), size+r.size
	}
	return records, nil
}

// drop removes the records of a group up to an index, and the segments that are not needed any more.
func (o *Outbox) drop(g *log.Group, upto uint64) error {
	if err := g.TruncateFront(upto); err != nil {
		return err
	}
	return o.log.Collect(func(log.GroupID) uint64 { return math.MaxUint64 })
}
