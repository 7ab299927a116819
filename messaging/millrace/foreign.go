package millrace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
	"github.com/millrace-io/millrace/streams"
)

// Entry is a stream entry without the fields that Publish adds, such as a job for the Node.js and
// Python packages.
type Entry struct {
	Topic  string
	Fields []string // names and values
	// ID and Producer identify the entry for deduplication; by default the producer is derived from
	// the ID. With Delay, Every or Cron, ID is the name of the schedule.
	ID, Producer string
	// A negative Delay has passed: the entry is added at once, unless it repeats a delayed one.
	Delay, Every time.Duration
	Cron, Zone   string
	// Once makes the server recognize a repeated call with a Delay for as long as it knows the job.
	// From feature level 9, it also does so within the deduplication window after the due time.
	Once bool
	// RandomID means that no later call has this ID, so that the window need not keep it for a Delay.
	RandomID bool
	// Type is the value of the field type, for a typed job. The same ID then adds an entry for each type.
	// From feature level 10, the name of a schedule is rejected while another type has it.
	Type string
}

// AddEntry makes a single attempt to add or schedule an entry, and returns its entry ID or the name of
// its schedule. Pass the call to messaging.Try for retries. If the entry has a field key, that is
// the default for the KEY of a sharded topic. It needs Millrace.
func (b *Broker) AddEntry(ctx context.Context, e Entry) (id string, err error) {
	if e.ID == "" {
		return "", messaging.Permanent(errors.New("the entry has no ID"))
	}
	has, err := b.capabilities(ctx)
	if err != nil {
		return "", err
	}
	if !has.millrace {
		return "", needsJobs(fmt.Sprintf("adding a job to %q", e.Topic), errNotMillrace)
	}
	l, err := b.configureTopic(ctx, has, e.Topic)
	if err != nil {
		return "", err
	}
	fields := redisconn.Args(e.Fields)
	key, _ := layout{key: fieldKey}.keyOf(fields)
	fields = l.withKey(fields, key)

	handled, err := b.scheduleDeduplicated(ctx, &e, fields)
	if handled {
		id, err = e.ID, b.Failure(err)
	} else if when := e.timing(); when != nil {
		id = e.ID
		err = b.Failure(b.scheduleEntry(ctx, &e, slices.Concat(when, []any{"*"}, fields)))
	} else {
		add := addCommand(e.Topic, cmp.Or(e.Producer, producer(e.ID)), e.idempotentID(), fields, l.addOptions()...)
		id, err = b.addOne(ctx, e.Topic, l, add)
	}
	switch {
	case err == nil:
		return id, nil
	case e.recurs(): // sending it again is always safe
	case handled:
		err = b.markUncertain(err, max(e.Delay, 0)+b.window())
	case e.Delay > 0: // NX recognizes it until it is due
		err = b.markUncertain(err, e.Delay)
	default:
		err = b.markUncertain(err, b.window())
	}
	return "", b.explain(ctx, err, slices.Values([][]any{fields}))
}

// scheduleDeduplicated runs XQ.SCHEDULE with DEDUP. It returns false if the entry needs no DEDUP, or the server lacks it.
func (b *Broker) scheduleDeduplicated(ctx context.Context, e *Entry, fields []any) (handled bool, _ error) {
	if e.Delay == 0 || e.RandomID || e.recurs() || !b.dedup.isDue() {
		return false, nil
	}
	options := []any{"DEDUP"}
	if e.Once {
		options = append(options, "ONCE")
	}
	if job := runningJob(ctx, e.Topic); job != "" {
		options = append(options, "EXCEPT", job)
	}

	err := b.sendSchedule(ctx, e, slices.Concat(options, []any{"IN", millis(max(e.Delay, 0)), "*"}, fields))
	if lacksOption(err) { // version 0.8, or a later one at level 8
		b.dedup.noteRejection()
		return false, nil
	}
	return true, err
}

// runningJob returns the entry ID of the job whose handler has this context, or that millrace consume
// has started this program for. It returns "" if there is none in the topic: another can have the same ID.
func runningJob(ctx context.Context, topic string) string {
	id, itsTopic := messaging.JobID(ctx), marks.JobTopic(ctx)
	if id == "" {
		id, itsTopic = os.Getenv("JOB_ID"), os.Getenv("JOB_STREAM")
	}
	if _, valid := streams.ParseID([]byte(id), 0); !valid || itsTopic != topic {
		return ""
	}
	return id
}

// scheduleEntry runs XQ.SCHEDULE, with ONCE if the entry allows it. Without ONCE, a node that was
// frozen can run an abandoned attempt after its retry has become due.
func (b *Broker) scheduleEntry(ctx context.Context, e *Entry, args []any) error {
	if e.Once && !e.recurs() {
		args = append([]any{"ONCE"}, args...)
	}
	return b.sendSchedule(ctx, e, args)
}

// sendSchedule runs XQ.SCHEDULE. For a typed job it adds SAMETYPE, unless the server lacks that.
func (b *Broker) sendSchedule(ctx context.Context, e *Entry, args []any) error {
	send := func(options ...any) error {
		return b.client.Do(ctx, slices.Concat([]any{"XQ.SCHEDULE", e.Topic, e.ID}, options, args)...).Err()
	}
	if !e.sharesIDs() || !b.sameType.isDue() {
		return send()
	}

	if err := send("SAMETYPE"); !lacksOption(err) {
		return err
	}
	err := send()
	if !lacksOption(err) { // otherwise another option may have been the cause
		b.sameType.noteRejection()
	}
	return err
}

// sharesIDs reports whether a job of another type can have the entry's ID.
func (e *Entry) sharesIDs() bool { return e.Type != "" && !e.RandomID }

// idempotentID returns the ID for XADD.
func (e *Entry) idempotentID() string {
	if e.sharesIDs() {
		return e.Type + " " + e.ID
	}
	return e.ID
}

func (e *Entry) recurs() bool { return e.Cron != "" || e.Every != 0 }

// timing returns the options of XQ.SCHEDULE, or nil if the entry is not scheduled.
func (e *Entry) timing() []any {
	switch {
	case e.Every != 0 && e.Delay > 0:
		return []any{"IN", millis(e.Delay), "EVERY", e.Every.Milliseconds(), "KEEPDUE"}
	case e.recurs():
		return timingOptions(messaging.Timing{Cron: e.Cron, Zone: e.Zone, Every: e.Every})
	case e.Delay > 0:
		return []any{"NX", "IN", millis(e.Delay)}
	}
	return nil
}
