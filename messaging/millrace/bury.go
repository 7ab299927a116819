package millrace

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
)

// serverBuries reports whether the server can move the messages of a topic to the dead-letter topic.
func (m *member) serverBuries(topic string) bool {
	dead := m.deadLetterTopic(topic)
	return m.has.millrace && dead != topic && sameSlot(topic, dead)
}

// Bury implements messaging.Source. On Millrace it adds no dead letter if the message was cancelled,
// or redelivered to another member.
func (m *member) Bury(ctx context.Context, d *messaging.Delivery, cause error) error {
	if held, err := m.stillHeld(ctx, d); err != nil || len(held) == 0 {
		return err
	}
	cause = m.lastReported(ctx, d, cause)
	switch {
	case !m.serverBuries(d.Receipt.(receipt).topic):
		return m.publishDeadLetter(ctx, d, cause)
	case messaging.Classify(cause) == messaging.Hopeless:
		return m.nack(ctx, d, "FATAL", cause)
	}
	return m.nack(ctx, d, "FAIL", cause) // the delivery count has reached the group's limit
}

// lastReported replaces ErrDeliveries with the error of the last attempt, if that was no crash. The
// limit of attempts was then lowered while the message awaited its retry.
func (m *member) lastReported(ctx context.Context, d *messaging.Delivery, cause error) error {
	if !m.has.millrace || !errors.Is(cause, messaging.ErrDeliveries) {
		return cause
	}
	job, _ := xqreply.JobOf(m.client.Do(ctx, "XQ.JOB", d.Topic, m.s.Group, d.JobID)) // without a reply, cause stays
	if job.FailureReported() {
		return errors.New(job.Error)
	}
	return cause
}

func (m *member) publishDeadLetter(ctx context.Context, d *messaging.Delivery, cause error) error {
	r, s := d.Receipt.(receipt), m.s
	if err := m.checkRecording(ctx, r.topic); err != nil {
		return err
	}
	if err := m.checkMayAck(ctx, r.topic); err != nil {
		return err
	}
	s.DeadLetter = m.deadLetterTopic(r.topic)
	deadLetter := messaging.Letter(d, s, cause)
	deadLetter.ID += "." + r.id // two entries of another program may have the same ID
	deadID, err := m.AddJob(marks.WithRelay(ctx, marks.Relay{}), deadLetter)
	switch {
	case err != nil:
		return err
	case m.recording: // an acknowledgment would record the job as done
		return m.nack(ctx, d, "FATAL", cause, "DEADID", deadID)
	case d.Batch == "":
		return m.Ack(ctx, d)
	}
	err = m.Transaction(ctx, r.topic, func(p redis.Pipeliner) {
		p.Do(ctx, "XQ.NACK", r.topic, m.s.Group, m.name, "SILENT", "IDS", 1, r.id) // releases the rest of the batch
		p.XAck(ctx, r.topic, m.s.Group, r.id)
	})
	return m.Failure(err)
}

// checkMayAck returns an error if a failed message would have to be acknowledged in a group with a history.
// That would record it as done, and run the jobs that wait for it.
func (m *member) checkMayAck(ctx context.Context, topic string) error {
	if m.recording || !m.has.millrace {
		return nil
	}
	settings, err := m.groupSettings(ctx, topic, m.s.Group)
	if hasAny(settings, "HISTORY") {
		return messaging.Permanent(fmt.Errorf("group %q of %q has a history, so its workers need the permission +xq.nack to dead-letter a message", m.s.Group, topic))
	}
	return err
}

// nack reports the last failure of a message. Attempts may have been made in this process, so it first
// sets the delivery count on the server.
func (m *member) nack(ctx context.Context, d *messaging.Delivery, mode string, cause error, options ...any) error {
	r := d.Receipt.(receipt)
	owner := m.releaser(r.topic)
	err := m.Transaction(ctx, r.topic, func(p redis.Pipeliner) {
		send := func(mode string) {
			p.Do(ctx, "XCLAIM", r.topic, m.s.Group, owner, 0, r.id, "RETRYCOUNT", d.Attempt, "JUSTID")
			p.Do(ctx, append([]any{"XQ.NACK", r.topic, m.s.Group, owner, mode, "IDS", 1, r.id, "ERROR", cause.Error()}, options...)...)
		}
		send(mode)
		// The group may allow more attempts than this message has. If not, FAIL has ended it, and this does nothing.
		if mode == "FAIL" {
			send("FATAL")
		}
	})
	return m.Failure(err)
}
