package xqreply

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// The states of a job.
const (
	JobScheduled = "scheduled"
	JobWaiting   = "waiting"
	JobRunning   = "running"
	JobRetrying  = "retrying"
	JobParked    = "parked"
	JobDone      = "done"
	JobDead      = "dead"
	JobCancelled = "cancelled"
	JobUnknown   = "unknown"
)

// JobBlocked is the state of a dependency that is blocked itself. XQ.JOB reports that job as scheduled.
const JobBlocked = "blocked"

// Job is the reply of XQ.JOB. A field that does not apply has its zero value.
type Job struct {
	ID, State        string
	Attempts         *int64
	Consumer, Error  string
	Type             string // known from the first delivery on, in a group with HISTORY
	Due, Finished    int64  // Unix ms
	Started          int64  // of the last attempt, in Unix ms
	Progress, Result *string
	ResultDropped    bool
	Failed           []Attempt // the latest failed attempts, oldest first

	DeadID, RedrivenAs string
	Revision           string // empty if ORNEW has answered for a group that is not a work queue yet

	// Name is that of the job's schedule or step. Below feature level 10, only XQ.JOBS reports it, for a scheduled job.
	Name        string
	ReportsName bool   // the reply has the field, so an empty Name means that the job has none
	Workflow    string // the ID of the workflow, if the job is a step

	Waits *Waits // nil unless the job waits for others
}

// Waits is what a scheduled job waits for.
type Waits struct {
	Group     string
	Always    bool
	Remaining int64        // the dependencies that have not succeeded
	BlockedBy *string      // the name of a failed one, if the job needs an operator
	Fields    []string     // of the job: alternating names and values
	After     []Dependency // XQ.JOBS omits them
}

// Dependency is a job that another one waits for. Its state is that of a job, or JobBlocked.
type Dependency struct{ Name, State string }

// Failed reports whether the dependency cannot succeed without an operator.
func (d Dependency) Failed() bool { return d.State != JobDone && !Job{State: d.State}.Ongoing() }

// FailedFirst returns the dependencies in the order for a list that may be cut: the blocker, other
// failed ones, unfinished ones, and those that have succeeded.
func (w *Waits) FailedFirst() []Dependency {
	rank := func(d Dependency) int {
		switch {
		case w.BlockedBy != nil && d.Name == *w.BlockedBy:
			return 0
		case d.Failed():
			return 1
		case d.State != JobDone:
			return 2
		}
		return 3
	}
	return slices.SortedStableFunc(slices.Values(w.After), func(a, b Dependency) int { return cmp.Compare(rank(a), rank(b)) })
}

// Blocked reports whether the job waits for one that has failed.
func (j Job) Blocked() bool { return j.Waits != nil && j.Waits.BlockedBy != nil }

// Active reports whether a wait for the job would block.
func (j Job) Active() bool {
	return j.State == JobWaiting || j.State == JobRunning || j.State == JobRetrying
}

// Returned reports whether a worker has released the job with a delay, but without using an attempt.
func (j Job) Returned() bool { return j.State == JobWaiting && j.Due != 0 }

// CanBlock reports whether XQ.JOB can wait for a change of an ongoing job. Otherwise the caller must poll.
// A scheduled job needs BLOCK with NAME, which topics and servers before 0.9.0 reject.
func (j Job) CanBlock() bool { return j.Revision != "" }

// Ongoing reports whether the job is active, or scheduled and not blocked, so that its state will change without an operator.
func (j Job) Ongoing() bool { return j.Active() || j.State == JobScheduled && !j.Blocked() }

// ReceivedElsewhere reports whether ORNEW has found an entry that another group has received. The
// group in the request is not a work queue yet, so its name may be wrong.
func (j Job) ReceivedElsewhere() bool { return j.State == JobScheduled && j.ID != "" }

// FailureReported reports whether the last failed attempt is known to have ended with a report of its worker, and so not in a crash.
func (j Job) FailureReported() bool { return errcode.IsFromWorker(j.Error) }

// JobOf decodes a reply of XQ.JOB.
func JobOf(reply *redis.Cmd) (Job, error) { return jobIn(reply.Val()), reply.Err() }

// ListedStates returns the states that XQ.JOBS accepts.
func ListedStates() []string {
	return []string{JobScheduled, JobWaiting, JobRunning, JobRetrying, JobParked, JobDone, JobDead, JobCancelled}
}

// JobsOf decodes a page of XQ.JOBS. The cursor is empty after the last page.
func JobsOf(reply *redis.Cmd) (jobs []Job, cursor string, err error) { return pageOf(reply, jobIn) }

// pageOf decodes a reply that consists of a cursor and rows.
func pageOf[T any](reply *redis.Cmd, decode func(row any) T) (all []T, cursor string, err error) {
	page, err := reply.Slice()
	if err != nil || len(page) != 2 {
		return nil, "", err
	}
	rows, _ := page[1].([]any)
	for _, row := range rows {
		all = append(all, decode(row))
	}
	if page[0] != "0" {
		cursor, _ = page[0].(string)
	}
	return all, cursor, nil
}

func jobIn(value any) Job {
	f := redisconn.FieldsOf(value)
	_, reportsName := f["name"]
	return Job{
		ID: f.Text("id"), State: f.Text("state"), Attempts: optional[int64](f["attempts"]),
		Consumer: f.Text("consumer"), Error: f.Text("error"), Due: f.Int("due"), Finished: f.Int("finished"),
		Type: f.Text("type"), Started: f.Int("started"),
		Progress: optional[string](f["progress"]), Result: optional[string](f["result"]),
		ResultDropped: f.Int("result-dropped") == 1, Failed: attemptsIn(f.Slice("earlier-attempts")),
		DeadID: f.Text("dead-id"), RedrivenAs: f.Text("redriven-as"), Revision: f.Text("revision"), Name: f.Text("name"),
		ReportsName: reportsName, Workflow: f.Text("workflow"), Waits: waitsIn(f),
	}
}

func waitsIn(f redisconn.Fields) *Waits {
	if f["after-group"] == nil {
		return nil
	}
	w := &Waits{Group: f.Text("after-group"), Always: f.Int("always") == 1, Remaining: f.Int("remaining"), BlockedBy: optional[string](f["blocked-by"])}
	for _, field := range f.Slice("fields") {
		w.Fields = append(w.Fields, fmt.Sprint(field))
	}
	for _, item := range f.Slice("after") {
		if pair, _ := item.([]any); len(pair) >= 2 {
			w.After = append(w.After, Dependency{fmt.Sprint(pair[0]), fmt.Sprint(pair[1])})
		}
	}
	return w
}

func optional[T any](field any) *T {
	if value, ok := field.(T); ok {
		return &value
	}
	return nil
}

// IsFullID reports whether a text has the form in which replies give the ID of an entry. It can still be a name, such as "2030-12".
func IsFullID(text string) bool {
	ms, sequence, _ := strings.Cut(text, "-")
	_, badTime := strconv.ParseUint(ms, 10, 64)
	_, badSequence := strconv.ParseUint(sequence, 10, 64)
	return badTime == nil && badSequence == nil
}
