package millrace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/messaging"
)

var errNoSchedules = messaging.Permanent(fmt.Errorf("%w: scheduled messages need Millrace", errors.ErrUnsupported))

// Schedule implements messaging.Scheduler.
func (b *Broker) Schedule(ctx context.Context, name string, when messaging.Timing, m messaging.Message) error {
	has, err := b.scheduling(ctx)
	if err != nil {
		return err
	}
	l, err := b.layoutFor(ctx, has, []messaging.Message{m})
	if err != nil {
		return err
	}
	args := slices.Concat([]any{"XQ.SCHEDULE", m.Topic, name}, timingOptions(when), []any{"*"}, l.fields(&m))
	return b.Failure(b.client.Do(ctx, args...).Err())
}

func timingOptions(when messaging.Timing) []any {
	if when.Cron != "" {
		return []any{"CRON", when.Cron, "TZ", cmp.Or(when.Zone, "UTC")}
	}
	options := []any{"AT", when.At.UnixMilli()}
	if when.At.IsZero() {
		options = []any{"IN", when.Every.Milliseconds()}
	}
	if when.Every != 0 {
		options = append(options, "EVERY", when.Every.Milliseconds(), "KEEPDUE")
	}
	return options
}

// CancelSchedule implements messaging.Scheduler.
func (b *Broker) CancelSchedule(ctx context.Context, topic, name string) error {
	if _, err := b.scheduling(ctx); err != nil {
		return err
	}
	return b.Failure(b.client.Do(ctx, "XQ.CANCEL", topic, name).Err())
}

// scheduling returns the server's capabilities, or an error if it cannot schedule entries.
func (b *Broker) scheduling(ctx context.Context) (*capabilities, error) {
	has, err := b.capabilities(ctx)
	if err == nil && !has.millrace {
		err = errNoSchedules
	}
	return has, err
}
