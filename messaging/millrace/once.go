package millrace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
)

// Once changes data on the server exactly once per message and consumer group, however often the
// handler runs. change queues commands, which run atomically together with four small marker keys
// that record m as done. ctx must derive from the handler's context; otherwise key stands for the
// group. Call Once at most once per message and hash tag.
//
// key is one of the keys that change writes; all of them must be in the same hash slot. The markers
// expire after keep, which must be longer than the longest possible time until a message is
// acknowledged. The outcomes are:
//
//   - If the group has applied the ID of m with the same key, value and headers, Once does nothing
//     and returns nil. Trace headers and ce-time may differ.
//   - If the group has applied the ID with other content or another key, the error is permanent. If
//     other programs give several messages the same ID, append m.Origin to m.ID.
//   - If only other groups have applied the message, Once applies it.
//   - If all commands fail, for example with WRONGTYPE, Once returns the error, and a retry runs
//     them again.
//   - If only some commands fail, the error is permanent, also after a redrive, because the server
//     does not roll back a transaction. Complete the change by hand; or undo it, delete the key
//     that the error names, and redrive.
//
// If the process crashes or loses the reply just as a command fails, the failure goes unnoticed.
func (b *Broker) Once(ctx context.Context, key string, m messaging.Message, keep time.Duration, change func(tx redis.Pipeliner) error) error {
	if m.ID == "" {
		return messaging.Permanent(errors.New("cannot deduplicate a message without an ID"))
	}
	if err := b.checkTransactions(ctx, key); err != nil {
		return err
	}
	k := markersOf(key, messaging.ConsumerGroup(ctx), &m)
	for {
		var sent []redis.Cmder
		var shared bool
		err := b.client.Watch(ctx, func(tx *redis.Tx) error {
			exists, err := k.read(ctx, tx)
			if err != nil {
				return err
			}
			if done, err := k.isDone(exists); done || err != nil {
				return err
			}
			shared = exists[k.seen]
			sent, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
				for _, marker := range k.written() {
					p.Set(ctx, marker, "1", keep)
				}
				return change(p)
			})
			return err
		}, k.seen)
		ran := slices.ContainsFunc(sent, func(c redis.Cmder) bool { return c.Err() == nil })
		if ran && err != nil {
			return b.settleOnce(ctx, k, sent, shared)
		}
		if !errors.Is(err, redis.TxFailedErr) {
			return err
		}
	}
}

// settleOnce handles a transaction that has run, but not without errors. shared means that another
// group has applied the message.
func (b *Broker) settleOnce(ctx context.Context, k *markers, sent []redis.Cmder, shared bool) error {
	var failed, lost error
	partial := false
	for i, c := range sent {
		_, isReply := errors.AsType[redis.Error](c.Err())
		rejected := isReply && !errors.Is(c.Err(), redis.Nil)
		if rejected {
			failed = cmp.Or(failed, fmt.Errorf("%s: %w", c.Name(), c.Err()))
		} else if !isReply {
			lost = cmp.Or(lost, c.Err())
		}
		isScript := strings.HasPrefix(c.Name(), "eval") || c.Name() == "fcall" // it keeps its earlier writes
		partial = partial || (i >= len(k.written()) && (!rejected || isScript))
	}
	if failed == nil {
		return lost
	}
	void := []string{k.group, k.content}
	if !partial && !shared {
		void = k.written()
	}
	err := messaging.Try(context.WithoutCancel(ctx), 0, func(ctx context.Context) error {
		return b.Failure(b.Transaction(ctx, k.seen, func(p redis.Pipeliner) {
			if partial {
				p.Set(ctx, k.partial[0], failed.Error(), 0)
			}
			for _, marker := range void {
				p.Do(ctx, "SET", marker, "1", "PXAT", 1) // the user may lack DEL
			}
		}))
	})
	switch {
	case err != nil:
		return messaging.Permanent(fmt.Errorf("%w; do not redrive the message, because the failure could not be recorded: %w", failed, err))
	case partial:
		return messaging.Permanent(fmt.Errorf("%w; %w", failed, partialError(k.partial[0])))
	}
	return failed
}

func partialError(marker string) error {
	return fmt.Errorf("the message was applied in part: complete the change by hand, or undo it, delete the key %s and redrive", marker)
}
