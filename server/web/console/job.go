package console

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// job is the state of an entry in a work queue. The zero value means that the state is not available.
type job struct{ xqreply.Job }

// jobStatuses has the label, the CSS class and the explanation of each state.
var jobStatuses = map[string]jobStatus{
	xqreply.JobScheduled: {"Scheduled", "", "it is added to the stream when it is due"},
	xqreply.JobWaiting:   {"Waiting", "", "queued for delivery"},
	xqreply.JobRunning:   {"Running", "", "a consumer has it"},
	xqreply.JobRetrying:  {"Retrying", "wait", "an attempt failed or timed out"},
	xqreply.JobParked:    {"Parked", "harm", "failed permanently, and the group has no dead-letter stream"},
	xqreply.JobDone:      {"Done", "", "acknowledged"},
	xqreply.JobDead:      {"Dead-lettered", "harm", "moved to the dead-letter queue"},
	xqreply.JobCancelled: {"Cancelled", "", "it will not be delivered, but may have run"},
	xqreply.JobBlocked:   {"Blocked", "harm", "a job that it waits for has failed"},
	xqreply.JobUnknown:   {"Unknown", "soft", "no record: it may have been acknowledged or skipped, dead-lettered, cancelled or deleted"},
}

type jobStatus struct{ Label, Class, Meaning string }

// Status describes the state.
func (j job) Status() jobStatus {
	status := jobStatuses[j.State]
	switch {
	case j.Blocked():
		return jobStatuses[xqreply.JobBlocked]
	case j.Waits != nil:
		status.Meaning = "it is added to the stream after its dependencies"
	case j.State == xqreply.JobCancelled && j.ID == "":
		status.Meaning = "it was never added to the stream, and has not run"
	}
	return status
}

// Unfinished reports whether the job can be cancelled.
func (j job) Unfinished() bool {
	return j.Ongoing() || j.Blocked() || j.State == xqreply.JobParked
}

// Ref returns the ID of the job, or the name of its schedule until it has one.
func (j job) Ref() display.Text { return display.Text(cmp.Or(j.ID, j.Name)) }

// BriefName returns the name of the job's schedule or step, shortened for a sentence.
func (j job) BriefName() string { return display.Text(j.Name).Short() }

// BriefWorkflow is like BriefName for the ID of the job's workflow.
func (j job) BriefWorkflow() string { return display.Text(j.Workflow).Short() }

// BriefError returns the error's message, truncated for a row in a list.
func (j job) BriefError() display.Text { return abridge(messageOf(display.Text(j.Error)), 160) }

// Trace returns the whole error as a block, or "" if BriefError shows all of it.
func (j job) Trace() string {
	if display.Text(j.Error) == j.BriefError() {
		return ""
	}
	return blockOf(display.Text(j.Error))
}

// BriefConsumer returns the consumer's name, shortened for a row in a list.
func (j job) BriefConsumer() string { return display.Text(j.Consumer).Short() }

// BriefProgress returns the progress, truncated for a row in a list.
func (j job) BriefProgress() display.Text { return abridgeOptional(j.Progress) }

// BriefResult returns the result, truncated for a row in a list.
func (j job) BriefResult() display.Text { return abridgeOptional(j.Result) }

func abridgeOptional(text *string) display.Text {
	if text == nil {
		return ""
	}
	return abridge(display.Text(strings.Join(strings.Fields(*text), " ")), 80)
}

// job loads a job by its ID or name. If the queue has no record and the deadline has not passed, it
// also searches the newest dead letters.
func (r *request) job(p subject, g *overview.Group, id string, deadline time.Time) (job, error) {
	j, err := r.xq().FindJob(string(p.Stream), string(p.Group), id)
	if j.ID == "" {
		j.Name = id
	}
	dead := policyOf(g.Settings).DeadLetters()
	if err != nil || j.State != xqreply.JobUnknown || j.ID == "" || dead == "" || time.Now().After(deadline) {
		return job{j}, err
	}
	// If the search fails, for example without permission, the job remains unknown.
	found, _, _ := r.xq().Range(dead, "-", "+", "REV", "COUNT", maxEntryStatuses, "FILTER", "dead-id", id)
	for _, raw := range found {
		if l, ok := parseDeadLetter(p.Database, raw); ok && l.subject == p && l.Entry == id {
			return job{xqreply.Job{ID: id, State: xqreply.JobDead, Error: string(l.Reported), DeadID: l.ID}}, nil
		}
	}
	return job{j}, nil
}

// readJobs loads the states of a queue's pending entries in one pipeline, and reports whether any has an error.
func (r *request) readJobs(p subject, all []pending) (failed bool, _ error) {
	if !r.may("XQ.JOB", p.Stream, p.Group, "0-1") {
		return false, nil
	}
	replies, err := r.pipeline(len(all), func(i int) []any { return []any{"XQ.JOB", p.Stream, p.Group, all[i].ID} })
	if err != nil {
		return false, err
	}
	for i, reply := range replies {
		j, err := xqreply.JobOf(reply)
		if err != nil && !redisconn.IsReply(err) { // the list works without states
			return false, err
		}
		all[i].Job = job{j}
	}
	return slices.ContainsFunc(all, func(e pending) bool { return e.Job.Error != "" }), nil
}
