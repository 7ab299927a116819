package millrace

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
)

// minSizeLimit is the smallest value that the server's size limits can have.
const minSizeLimit = 1 << 20

// explain converts a broken-connection error to a permanent error if the entries exceed a server limit. The server closes the
// connection while the client is still writing, so the client may never read the reason.
func (b *Broker) explain(ctx context.Context, err error, entries iter.Seq[[]any]) error {
	if reply := redis.Error(nil); errors.As(err, &reply) {
		return err
	}
	largest, total := sizes(entries)
	for setting, size := range map[string]int{"proto-max-bulk-len": largest, "client-query-buffer-limit": total} {
		if size <= minSizeLimit {
			continue
		}
		values := b.client.ConfigGet(ctx, setting).Val() // empty if the server is down, or the user lacks the permission
		limit, _ := strconv.Atoi(values[setting])
		if limit > 0 && size > limit {
			return messaging.Permanent(fmt.Errorf("%d bytes exceed the server's %s of %d bytes", size, setting, limit))
		}
	}
	return err
}

// entriesOf yields the fields of each message, with the other arguments of its XADD that vary in size.
func entriesOf(msgs []messaging.Message) iter.Seq[[]any] {
	return func(yield func([]any) bool) {
		for i := range msgs {
			if !yield(append(Fields(&msgs[i]), msgs[i].Topic, msgs[i].Identity())) {
				return
			}
		}
	}
}

// sizes returns the size of the largest field, and an upper bound for the size of the commands that add the entries.
func sizes(entries iter.Seq[[]any]) (largest, total int) {
	const perCommand, perField = 256, 32 // the other arguments, and the protocol's framing
	for fields := range entries {
		total += perCommand
		for _, f := range fields {
			largest = max(largest, argumentSize(f))
			total += perField + argumentSize(f)
		}
	}
	return largest, total
}

// argumentSize returns the length of a string or byte slice, and 0 for other values.
func argumentSize(arg any) int {
	text, _ := arg.(string)
	data, _ := arg.([]byte)
	return len(text) + len(data)
}
