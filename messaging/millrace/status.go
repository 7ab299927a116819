package millrace

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
)

// This file has the member's side of job status.

// checkRecording sets m.recording if the group is a work queue, and the user may run XQ.NACK.
func (m *member) checkRecording(ctx context.Context, topic string) error {
	if m.recording || !m.has.millrace {
		return nil
	}
	// No job has this ID, so the command changes nothing.
	err := m.client.Do(ctx, "XQ.NACK", topic, m.s.Group, m.name, "FATAL", "IDS", 1, "0-0", "DEADID", "0-0").Err()
	if err != nil && !awaitsWorker(err) && !errcode.Is(err, errcode.NoPerm) {
		return m.Failure(err)
	}
	m.recording = err == nil
	m.recordingChecked = time.Now()
	return nil
}

// Report implements messaging.JobSource.
func (m *member) Report(ctx context.Context, reports ...messaging.Report) error {
	p := m.client.Pipeline()
	for _, report := range reports {
		r := report.Delivery.Receipt.(receipt)
		if time.Since(m.recordingChecked) > time.Minute {
			if err := m.checkRecording(ctx, r.topic); err != nil {
				return err
			}
		}
		if report.Err != nil && m.recording {
			p.Do(ctx, append(m.touch(r.topic, r.id), "ERROR", report.Err.Error())...)
		}
		if report.Progress != nil {
			p.Do(ctx, append(m.touch(r.topic, r.id), "PROGRESS", *report.Progress)...)
		}
	}
	_, err := p.Exec(ctx)
	return m.jobFailure("SetProgress", err)
}

const maxResult = 64 << 10

var errLargeResult = errors.New("the result exceeds 64 KiB")

// ackResults acknowledges the messages whose results the server accepts, and returns the others.
func (m *member) ackResults(ctx context.Context, ds []*messaging.Delivery) (rest []*messaging.Delivery, err error) {
	if !slices.ContainsFunc(ds, func(d *messaging.Delivery) bool { return d.Result != nil || d.ResultErr != nil }) {
		return ds, nil
	}
	var sending, dropped []*messaging.Delivery
	size := 0
	for _, d := range ds {
		switch {
		case d.ResultErr != nil:
			m.warnOfResult(d, d.ResultErr)
			dropped = append(dropped, d)
		case d.Result == nil:
			rest = append(rest, d)
		case len(d.Result) > maxResult:
			m.warnOfResult(d, errLargeResult)
			dropped = append(dropped, d)
		default:
			sending = append(sending, d)
			size += len(d.Result)
		}
	}
	client, sent := m.clientFor(size)
	defer sent()
	p := client.Pipeline()
	for _, d := range sending { // one command each, so that a rejected result affects no other
		r := d.Receipt.(receipt)
		p.Do(ctx, "XQ.ACK", r.topic, m.s.Group, r.id, d.Result)
	}
	replies, failed := p.Exec(ctx)
	for i, reply := range replies {
		err := m.jobFailure("SetResult", replyError(reply.(*redis.Cmd), failed))
		if err == nil {
			continue
		}
		if messaging.Classify(err) != messaging.Hopeless && !errcode.Is(err, errcode.OOM, errcode.Misconf) {
			return nil, err
		}
		m.warnOfResult(sending[i], err)
		dropped = append(dropped, sending[i])
	}
	return append(rest, m.ackAsDropped(ctx, dropped)...), nil
}

// ackAsDropped acknowledges messages without their results. It returns those for which that fails, as
// it does on Redis.
func (m *member) ackAsDropped(ctx context.Context, ds []*messaging.Delivery) (rest []*messaging.Delivery) {
	p := m.client.Pipeline()
	for _, d := range ds {
		r := d.Receipt.(receipt)
		p.Do(ctx, "XQ.ACK", r.topic, m.s.Group, r.id, "", "DROPPED")
	}
	replies, _ := p.Exec(ctx) // a failed command has no value
	for i, reply := range replies {
		if reply.(*redis.Cmd).Val() == nil {
			rest = append(rest, ds[i])
		}
	}
	return rest
}

// warnOfResult logs at most once a second.
func (m *member) warnOfResult(d *messaging.Delivery, err error) {
	if time.Since(m.resultWarned) >= time.Second {
		m.resultWarned = time.Now()
		m.s.Logger.Warn("acknowledging a message without its result", "topic", d.Topic, "id", d.JobID, "type", d.Headers["type"], "err", err)
	}
}

// markCancelled finds the aborted jobs among lost messages: the member still owns them, and their
// entries are deleted. After an error they count as lost, and time out.
func (m *member) markCancelled(ctx context.Context, lost []*messaging.Delivery) {
	if !m.has.millrace || len(lost) == 0 {
		return
	}
	p := m.client.Pipeline()
	owned := make([]*redis.XPendingExtCmd, len(lost))
	for i, d := range lost {
		r := d.Receipt.(receipt)
		owned[i] = p.XPendingExt(ctx, m.pending(r.topic, r.id, r.id))
	}
	_, _ = p.Exec(ctx) // a failed command has no value
	for i, d := range lost {
		if r := d.Receipt.(receipt); len(owned[i].Val()) > 0 {
			entries, err := m.client.XRange(ctx, r.topic, r.id, r.id).Result()
			d.Cancelled = err == nil && len(entries) == 0
		}
	}
}

// markSuspects marks each last attempt, unless a worker has reported the failure of the previous one.
func (m *member) markSuspects(ctx context.Context, ds []*messaging.Delivery) {
	var last []*messaging.Delivery
	for _, d := range ds {
		if d.Attempt < 2 || d.Foreign != nil {
			continue
		}
		limit := m.s.Attempts
		if m.s.AttemptsOf != nil {
			limit = m.s.AttemptsOf(d.Message)
		}
		if d.Attempt == limit {
			d.Suspect = true
			last = append(last, d)
		}
	}
	if last == nil || !m.has.millrace || time.Since(m.jobDenied) < 5*time.Minute {
		return
	}
	p := m.client.Pipeline()
	for _, d := range last {
		p.Do(ctx, "XQ.JOB", d.Topic, m.s.Group, d.JobID)
	}
	replies, err := p.Exec(ctx)
	if errcode.Is(err, errcode.NoPerm) {
		m.jobDenied = time.Now()
	}
	for i, reply := range replies {
		job, _ := xqreply.JobOf(reply.(*redis.Cmd)) // without a reply, the attempt stays suspect
		last[i].Suspect = !job.FailureReported()
	}
}
