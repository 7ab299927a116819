package consume

import (
	"context"
	"fmt"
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

func (q queue) touch(ctx context.Context, ids []any) (owned []any, err error) {
	lost, err := q.heartbeats.XQ(ctx).Touch(q.jobs(ids...))
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id any) bool { return slices.Contains(lost, fmt.Sprint(id)) }), nil
}

func (q queue) jobs(ids ...any) xq.Jobs {
	j := xq.Jobs{Stream: q.Stream, Group: q.Group, Consumer: q.Consumer}
	for _, id := range ids {
		j.IDs = append(j.IDs, fmt.Sprint(id))
	}
	return j
}

func (q queue) giveBack(ctx context.Context, e *client.Entry, f *Failure) error {
	var failure xq.Failure
	if f != nil {
		failure = xq.Failure{Failed: true, Fatal: f.Fatal, Error: f.Text}
	}
	_, err := q.results.XQ(ctx).Nack(q.jobs(e.ID), failure)
	return err
}
