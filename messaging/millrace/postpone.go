package millrace

import (
	"context"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/messaging"
)

// postponable reports whether the server would retry a message as the consumer does, apart from the
// order of its key. It would count a retry toward a rate, expire it, or with EXCLUSIVE hold back all
// later messages.
func (m *member) postponable(d *messaging.Delivery, r topicRules) bool {
	limited := (r.rated || r.expires) && !m.role.obeysLimits
	nearLimit := d.Attempt >= maxDeliveries-1 // which stands for unlimited attempts
	return m.has.millrace && !limited && m.s.Rules.Expire == 0 && !nearLimit && !r.serial
}

// Postpone implements messaging.RetrySource.
func (m *member) Postpone(ctx context.Context, ps ...messaging.Postponement) (kept []*messaging.Delivery, err error) {
	if err := m.checkPostponing(ctx, ps[0].Delivery.Topic); err != nil {
		return nil, err
	}
	if !m.postponing {
		return deliveriesOf(ps), nil
	}
	kept, err = m.countAttempts(ctx, ps)
	if err != nil {
		return nil, err
	}
	ps = slices.DeleteFunc(slices.Clone(ps), func(p messaging.Postponement) bool { return slices.Contains(kept, p.Delivery) })
	rejected, err := m.sendEach(ctx, deliveriesOf(ps), func(i int, r receipt) []any {
		p, mode := ps[i], "FAIL"
		if p.Delivery.Attempt == p.Received {
			mode = "SILENT"
		}
		return []any{"XQ.NACK", r.topic, m.s.Group, m.name, mode, "IDS", 1, r.id, "DELAY", millis(p.Delay), "ERROR", p.Err.Error()}
	})
	return append(kept, rejected...), err
}

// checkPostponing sets m.postponing if the user may record errors, and read them. Otherwise
// each last attempt would seem to follow a crash, and pause the process.
func (m *member) checkPostponing(ctx context.Context, topic string) error {
	if time.Since(m.postponingChecked) < time.Minute {
		return nil
	}
	if err := m.checkRecording(ctx, topic); err != nil {
		return err
	}
	m.postponing = m.recording
	if m.recording {
		err := m.client.Do(ctx, "XQ.JOB", topic, m.s.Group, "0-0").Err()
		if err != nil && !awaitsWorker(err) && messaging.Classify(m.Failure(err)) != messaging.Hopeless {
			return err
		}
		m.postponing = !errcode.Is(err, errcode.NoPerm)
	}
	m.postponingChecked = time.Now()
	return nil
}

// countAttempts adds the attempts that were made in this process to the server's delivery counts. It
// returns the messages for which the server rejects that.
func (m *member) countAttempts(ctx context.Context, ps []messaging.Postponement) (rejected []*messaging.Delivery, err error) {
	var retried []*messaging.Delivery
	for _, p := range ps {
		if p.Delivery.Attempt > p.Received+1 {
			retried = append(retried, p.Delivery)
		}
	}
	if retried == nil {
		return nil, nil
	}
	held, err := m.stillHeld(ctx, retried...)
	if messaging.Classify(err) == messaging.Hopeless {
		return retried, nil
	}
	if err != nil {
		return nil, err
	}
	return m.sendEach(ctx, held, func(i int, r receipt) []any {
		return []any{"XCLAIM", r.topic, m.s.Group, m.name, 0, r.id, "RETRYCOUNT", held[i].Attempt - 1, "JUSTID"}
	})
}

// sendEach pipelines a command for each message, and returns those whose command cannot succeed.
func (m *member) sendEach(ctx context.Context, ds []*messaging.Delivery, command func(i int, r receipt) []any) (rejected []*messaging.Delivery, err error) {
	p := m.client.Pipeline()
	for i, d := range ds {
		p.Do(ctx, command(i, d.Receipt.(receipt))...)
	}
	replies, failed := p.Exec(ctx)
	for i, reply := range replies {
		err := replyError(reply.(*redis.Cmd), failed)
		if err == nil || errcode.Is(err, errcode.NoGroup) {
			continue
		}
		err = m.Failure(err)
		if messaging.Classify(err) != messaging.Hopeless {
			return nil, err
		}
		rejected = append(rejected, ds[i])
	}
	return rejected, nil
}

func deliveriesOf(ps []messaging.Postponement) []*messaging.Delivery {
	ds := make([]*messaging.Delivery, len(ps))
	for i, p := range ps {
		ds[i] = p.Delivery
	}
	return ds
}
