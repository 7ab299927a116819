package millrace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
)

var errNotMillrace = errors.New("the server is Redis or a Sentinel")

func needsJobs(feature string, cause error) error {
	return messaging.Permanent(fmt.Errorf("%w: %s needs Millrace 0.8 or later: %w", errors.ErrUnsupported, feature, cause))
}

// jobFailure is Failure for a command that Redis lacks.
func (b *Broker) jobFailure(feature string, err error) error {
	if errcode.Is(err, errcode.UnknownCommand) {
		return needsJobs(feature, err)
	}
	return b.Failure(err)
}

// awaitsWorker reports whether a group is missing, or is not a work queue yet.
func awaitsWorker(err error) bool {
	return errcode.Is(err, errcode.NoGroup, errcode.NotAQueue) || errors.Is(err, errEarly)
}

// AddJob implements messaging.JobBroker. The ID of a job is that of its entry.
func (b *Broker) AddJob(ctx context.Context, m messaging.Message) (id string, err error) {
	ids := make([]string, 1)
	err = b.publish(ctx, []messaging.Message{m}, ids)
	return ids[0], err
}

// Job implements messaging.JobBroker.
func (b *Broker) Job(ctx context.Context, topic, group, id string) (messaging.Job, error) {
	job, err := b.findJob(ctx, topic, group, id)
	if errors.Is(err, errReceived) {
		return messaging.Job{ID: job.ID, State: messaging.JobUnknown}, nil
	}
	if errors.Is(err, errEarly) {
		return job, nil
	}
	return job, b.jobFailure("Queue.Job", err)
}

// errEarly accompanies the state of a job whose stream exists, but whose queue does not.
var errEarly = fmt.Errorf("%w yet", messaging.ErrNoQueue)

// errReceived is errEarly for a job that another group has received. The state is then scheduled.
var errReceived = fmt.Errorf("%w, and another group has received the job", errEarly)

// findJob looks up a job by its entry ID, or else by its name. The options make it block.
func (b *Broker) findJob(ctx context.Context, topic, group, id string, options ...any) (messaging.Job, error) {
	if err := b.checkLevel(ctx); err != nil {
		return messaging.Job{}, err
	}
	if xqreply.IsFullID(id) {
		job, err := b.askJob(ctx, []any{"XQ.JOB", topic, group, id}, options)
		if job.State != messaging.JobUnknown {
			return job, err
		}
	}
	byName := []any{"XQ.JOB", topic, group, "NAME", id}
	job, err := b.askJob(ctx, byName, nil)
	if err == nil && options != nil && waitsForOthers(job) { // so this is no topic, and no server of 0.8.0: those cannot block
		job, err = b.askJob(ctx, byName, options)
	}
	if job.State == messaging.JobUnknown {
		job.ID = id
	}
	return job, err
}

func waitsForOthers(job messaging.Job) bool {
	return job.State == messaging.JobScheduled && job.Due.IsZero() && job.BlockedBy == ""
}

// askJob runs XQ.JOB with the options for blocking, if any, and otherwise with ORNEW.
func (b *Broker) askJob(ctx context.Context, command, options []any) (messaging.Job, error) {
	if options != nil {
		if job, err := jobOf(b.client.Do(ctx, slices.Concat(command, options)...)); !awaitsWorker(err) {
			return job, err
		}
	}
	return jobOf(b.client.Do(ctx, slices.Concat(command, []any{"ORNEW"})...))
}

func jobOf(reply *redis.Cmd) (messaging.Job, error) {
	j, err := xqreply.JobOf(reply)
	if err == nil && j.Revision == "" {
		err = errEarly
	}
	if j.ReceivedElsewhere() {
		err = errReceived
	}
	job := messaging.Job{
		ID: j.ID, State: messaging.JobState(j.State), Consumer: j.Consumer, Due: optionalTime(j.Due), Finished: optionalTime(j.Finished),
		Type: j.Type, Started: optionalTime(j.Started), Name: j.Name, Workflow: j.Workflow,
		Attempts: int(orZero(j.Attempts)), Progress: orZero(j.Progress),
		Error: j.Error, ResultDropped: j.ResultDropped, DeadID: j.DeadID, RedrivenAs: j.RedrivenAs,
	}
	if j.Waits != nil {
		job.Remaining = int(j.Waits.Remaining)
	}
	if j.Blocked() {
		job.BlockedBy = cmp.Or(*j.Waits.BlockedBy, `""`)
	}
	if j.Result != nil {
		job.Result = []byte(*j.Result)
	}
	return job, err
}

func orZero[T any](optional *T) (value T) {
	if optional != nil {
		return *optional
	}
	return value
}

// optionalTime converts Unix ms, where 0 means no time.
func optionalTime(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

// AbortJob implements messaging.JobBroker.
func (b *Broker) AbortJob(ctx context.Context, topic, group, id string) (aborted bool, err error) {
	if err := b.checkLevel(ctx); err != nil {
		return false, err
	}
	if xqreply.IsFullID(id) {
		aborted, err = b.abortEntry(ctx, topic, id)
	}
	if err == nil && !aborted {
		aborted, err = b.abortNamed(ctx, topic, group, id)
	}
	return aborted, b.jobFailure("Queue.Abort", err)
}

func (b *Broker) abortEntry(ctx context.Context, topic, id string) (bool, error) {
	aborted, err := b.client.Do(ctx, "XQ.ABORT", topic, id).BoolSlice()
	return len(aborted) == 1 && aborted[0], err
}

// abortNamed removes a schedule, or else aborts the job that a schedule or a redrive has added.
func (b *Broker) abortNamed(ctx context.Context, topic, group, name string) (bool, error) {
	removed, err := b.client.Do(ctx, "XQ.CANCEL", topic, name).Bool()
	if err != nil || removed {
		return removed, err
	}
	job, err := b.findJob(ctx, topic, group, name)
	for job.RedrivenAs != "" {
		job, err = b.findJob(ctx, topic, group, job.RedrivenAs)
	}
	switch {
	case awaitsWorker(err) && job.State == messaging.JobWaiting:
		return b.abortEarly(ctx, topic, job.ID)
	case errors.Is(err, errReceived) && job.ID != name:
		return b.abortEntry(ctx, topic, job.ID)
	case awaitsWorker(err):
		return false, nil
	case job.ID == "" || job.ID == name:
		return false, err
	}
	return b.abortEntry(ctx, topic, job.ID)
}

// abortEarly cancels a job whose queue does not exist yet, so that XQ.ABORT may find none.
func (b *Broker) abortEarly(ctx context.Context, topic, id string) (bool, error) {
	if aborted, err := b.abortEntry(ctx, topic, id); err != nil || aborted {
		return aborted, err
	}
	deleted, err := b.client.XDel(ctx, topic, id).Result()
	return deleted > 0, err
}

// CountJobs implements messaging.JobBroker. Until the group exists, all entries count as waiting.
func (b *Broker) CountJobs(ctx context.Context, topic, group string) (messaging.Counts, error) {
	if err := b.checkLevel(ctx); err != nil {
		return messaging.Counts{}, err
	}
	reply, err := b.client.Do(ctx, "XQ.INFO", topic).Result()
	if err != nil && !errcode.Is(err, errcode.NoSuchKey) {
		return messaging.Counts{}, b.jobFailure("Queue.Counts", err)
	}
	stream := xqreply.InfoOf(reply)
	g, exists := stream.Group(group)
	c := messaging.Counts{
		Scheduled: stream.Scheduled, Waiting: stream.Length,
		Running: g.InFlight, Retrying: g.Held, Parked: g.Parked, Done: g.Acked, Dead: g.Dead,
	}
	if exists {
		c.Waiting = g.Lag + g.Pending - c.Running - c.Retrying - c.Parked
	}
	return c, nil
}
