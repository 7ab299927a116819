package messaging

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Timing specifies when a scheduled message is published. Set Cron, or else At, Every or both.
type Timing struct {
	Cron string // five fields such as "0 9 * * mon-fri", or a descriptor such as "@daily"
	Zone string // IANA time zone of Cron, such as "Europe/Berlin"; default UTC

	At    time.Time     // the first or only time; default one interval from now
	Every time.Duration // the interval, of at least a second
}

func (t Timing) check() error {
	interval := !t.At.IsZero() || t.Every != 0
	switch {
	case t.Cron != "" && interval:
		return errors.New("the timing combines Cron with At or Every")
	case t.Cron == "" && t.Zone != "":
		return errors.New("the timing has a Zone but no Cron")
	case t.Cron == "" && !interval:
		return errors.New("the timing needs Cron, At or Every")
	case t.Every != 0 && t.Every < time.Second:
		return fmt.Errorf("the interval %v is shorter than a second", t.Every)
	}
	return nil
}

// Scheduler is a Broker whose system publishes messages at later times. Each method makes a single attempt.
type Scheduler interface {
	Schedule(ctx context.Context, name string, when Timing, m Message) error
	CancelSchedule(ctx context.Context, topic, name string) error
}

// Schedule makes the server publish m later, once or repeatedly. It replaces the topic's schedule of
// that name, but keeps the due time if Cron and Zone, or Every, are unchanged: programs can call it at
// each start. In a sharded topic the name of a one-off message is unique only within a shard, so
// cancel it before changing its Key.
//
// Each occurrence gets its own ID and Time; those of m are ignored. If the broker is not a
// Scheduler, the error is errors.ErrUnsupported.
func (p *Producer) Schedule(ctx context.Context, name string, when Timing, m Message) error {
	if m.Topic == "" {
		return Permanent(errors.New("the message has no topic"))
	}
	if err := when.check(); err != nil {
		return Permanent(err)
	}
	m.ID, m.DedupKey, m.Time = "", "", time.Time{}
	return p.withScheduler(ctx, func(ctx context.Context, s Scheduler) error { return s.Schedule(ctx, name, when, m) })
}

// CancelSchedule removes the topic's schedule of that name, if there is one.
func (p *Producer) CancelSchedule(ctx context.Context, topic, name string) error {
	return p.withScheduler(ctx, func(ctx context.Context, s Scheduler) error { return s.CancelSchedule(ctx, topic, name) })
}

// withScheduler retries call as Publish would.
func (p *Producer) withScheduler(ctx context.Context, call func(context.Context, Scheduler) error) error {
	s, ok := p.Broker.(Scheduler)
	if !ok {
		return Permanent(fmt.Errorf("%w: %T cannot schedule messages", errors.ErrUnsupported, p.Broker))
	}
	err := Try(ctx, p.Timeout, func(ctx context.Context) error { return call(ctx, s) })
	if err != nil && Classify(err) != Hopeless {
		return fmt.Errorf("%w: %w", ErrUnconfirmed, err)
	}
	return err
}
