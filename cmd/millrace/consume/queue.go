package consume

import (
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/server/xq"
)

// maxReadBytes limits a reply that has several jobs.
const maxReadBytes = 1 << 20

// queue is the protocol for a group with ACKWAIT.
type queue struct{ *worker }

func (q queue) read(ctx context.Context, n int) ([]client.Entry, error) {
	q.readBegan.Store(new(time.Now()))
	defer q.readBegan.Store(nil)
	// In a queue, CLAIM only adds the delivery counts to the reply.
	return q.readGroup(ctx, n, "MAXSIZE", maxReadBytes, "CLAIM", q.ClaimAfter.Milliseconds())
}

func (w *worker) readGroup(ctx context.Context, n int, options ...any) ([]client.Entry, error) {
	args := []any{"XREADGROUP", "GROUP", w.Group, w.Consumer, "COUNT", n, "BLOCK", block.Milliseconds()}
	reply, err := w.reads.Raw(ctx, slices.Concat(args, options, []any{"STREAMS", w.Stream, ">"})...)
	if err != nil {
		return nil, err
	}
	return client.EntriesOfRead(reply), nil
}

func (q queue) touch(ctx context.Context, ids []string) ([]string, error) {
	return q.heartbeats.XQ(ctx).Touch(q.jobs(ids...))
}

// touchInTransit renews the jobs of a reply that is slow to arrive. It is best effort.
func (q queue) touchInTransit(ctx context.Context) {
	if began := q.readBegan.Load(); began == nil || time.Since(*began) <= block {
		return
	}
	owned, _ := q.heartbeats.Pending(ctx, q.Stream, q.Group, "-", "+", q.Concurrency*q.Batch, q.Consumer)
	var ids []string
	for _, p := range owned {
		ids = append(ids, p.ID)
	}
	if len(ids) > 0 {
		_, _ = q.touch(ctx, ids)
	}
}

func (q queue) jobs(ids ...string) xq.Jobs {
	return xq.Jobs{Stream: q.Stream, Group: q.Group, Consumer: q.Consumer, IDs: ids}
}

func (q queue) giveBack(ctx context.Context, e *client.Entry, f *Failure) error {
	var failure xq.Failure
	if f != nil {
		failure = xq.Failure{Failed: f.returnFor == 0, Fatal: f.Fatal, DelayMs: f.returnFor.Milliseconds(), Error: f.Text}
	}
	_, err := q.results.XQ(ctx).Nack(q.jobs(e.ID.String()), failure)
	return err
}
