package xq

import (
	"slices"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// Alter sets and turns off options of XQ.SET. target is a stream, optionally followed by GROUP and a name.
func (c Client) Alter(target, set, unset []any) error {
	args := slices.Concat([]any{"XQ.ALTER"}, target, set)
	if len(unset) > 0 {
		args = append(append(args, "UNSET"), unset...)
	}
	return c.Do(args...).Err()
}

// Pause stops the deliveries of a group until Resume.
func (c Client) Pause(stream, group string) error { return c.Do("XQ.PAUSE", stream, group).Err() }

// PauseFor stops the deliveries of a group for some milliseconds.
func (c Client) PauseFor(stream, group string, ms int64) error {
	return c.Do("XQ.PAUSE", stream, group, ms).Err()
}

// Resume ends a pause.
func (c Client) Resume(stream, group string) error { return c.Do("XQ.RESUME", stream, group).Err() }

// Jobs are pending entries of one consumer.
type Jobs struct {
	Stream, Group, Consumer string
	IDs                     []string
}

// Failure is why jobs are released. The zero value does not count the attempt.
type Failure struct {
	Failed, Fatal bool
	DelayMs       int64 // 0 for the group's backoff
	Error         string
}

// Touch restarts the timeout of jobs, and returns those that the consumer does not own.
func (c Client) Touch(j Jobs) (lost []string, _ error) {
	return c.forJobs([]any{"XQ.TOUCH", j.Stream, j.Group, j.Consumer}, j.IDs)
}

// Progress is like Touch for one job, and also sets its progress.
func (c Client) Progress(j Jobs, text []byte) (lost []string, _ error) {
	return c.forJobs([]any{"XQ.TOUCH", j.Stream, j.Group, j.Consumer}, j.IDs, "PROGRESS", text)
}

// Ack acknowledges jobs, and returns how many were pending. results is empty, or has one for each ID.
func (c Client) Ack(j Jobs, results [][]byte) (int64, error) {
	if len(results) == 0 {
		return c.Do(append([]any{"XACK", j.Stream, j.Group}, redisconn.Args(j.IDs)...)...).Int64()
	}
	args := []any{"XQ.ACK", j.Stream, j.Group}
	for i, id := range j.IDs {
		args = append(args, id, results[i])
	}
	return c.Do(args...).Int64()
}

// AckAsDropped is like Ack, and records that the jobs' results could not be stored.
func (c Client) AckAsDropped(j Jobs) (int64, error) {
	args := []any{"XQ.ACK", j.Stream, j.Group}
	for _, id := range j.IDs {
		args = append(args, id, "")
	}
	return c.Do(append(args, "DROPPED")...).Int64()
}

// Nack releases jobs, and returns those that the consumer does not own.
func (c Client) Nack(j Jobs, f Failure) (lost []string, _ error) {
	mode := "SILENT"
	switch {
	case f.Fatal:
		mode = "FATAL"
	case f.Failed:
		mode = "FAIL"
	}
	var options []any
	if f.DelayMs != 0 {
		options = append(options, "DELAY", f.DelayMs)
	}
	if f.Error != "" {
		options = append(options, "ERROR", f.Error)
	}
	return c.forJobs([]any{"XQ.NACK", j.Stream, j.Group, j.Consumer, mode}, j.IDs, options...)
}

// forJobs runs a command that replies with a number for each ID, and returns the IDs with a negative one.
func (c Client) forJobs(args []any, ids []string, options ...any) (lost []string, _ error) {
	args = slices.Concat(args, []any{"IDS", len(ids)}, redisconn.Args(ids), options)
	states, err := c.Do(args...).Int64Slice()
	for i, state := range states {
		if state < 0 && i < len(ids) {
			lost = append(lost, ids[i])
		}
	}
	return lost, err
}
