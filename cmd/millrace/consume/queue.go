package consume

import (
	"context"
	"slices"

	"github.com/millrace-io/millrace/cmd/millrace/client"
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
	results, err := q.heartbeats.Do(ctx, append([]any{"XQ.TOUCH", q.Stream, q.Group, q.Consumer, "IDS", len(ids)}, ids...)...).Int64Slice()
	for i, result := range results {
		if result == 1 {
			owned = append(owned, ids[i])
		}
	}
	return owned, err
}

func (q queue) giveBack(ctx context.Context, e *client.Entry, f *Failure) error {
	how := []any{"SILENT", "IDS", 1, e.ID}
	if f != nil {
		how = []any{"FAIL", "IDS", 1, e.ID, "ERROR", f.Text}
	}
	if f != nil && f.Fatal {
		how[0] = "FATAL"
	}
	return q.results.Do(ctx, append([]any{"XQ.NACK", q.Stream, q.Group, q.Consumer}, how...)...).Err()
}
