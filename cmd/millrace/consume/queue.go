package consume

import (
	"context"
	"slices"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/server/xq"
)

// queue is the protocol for a group with ACKWAIT.
type queue struct{ *worker }

func (q queue) read(ctx context.Context, n int) ([]client.Entry, error) {
	// In a queue, CLAIM only adds the delivery counts to the reply.
	return q.readGroup(ctx, n, "CLAIM", q.ClaimAfter.Milliseconds())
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

func (q queue) jobs(ids ...string) xq.Jobs {
	return xq.Jobs{Stream: q.Stream, Group: q.Group, Consumer: q.Consumer, IDs: ids}
}

func (q queue) giveBack(ctx context.Context, e *client.Entry, f *Failure) error {
	var failure xq.Failure
	if f != nil {
		failure = xq.Failure{Failed: true, Fatal: f.Fatal, Error: f.Text}
	}
	_, err := q.results.XQ(ctx).Nack(q.jobs(e.ID.String()), failure)
	return err
}
