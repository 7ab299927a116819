package console

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/streams"
)

var errNoJobSelected = errors.New("select at least one job")

// mayRetry reports whether the user can retry jobs in the state of j.
func (r *request) mayRetry(p subject, j job, deadLetters display.Text) bool {
	switch {
	case j.State == xqreply.JobParked, j.State == xqreply.JobRetrying, j.Returned():
		return r.may("XQ.RETRY", p.Stream, p.Group, "0-1")
	case j.State == xqreply.JobDead:
		return j.RedrivenAs == "" && r.may("XQ.REDRIVE", deadLettersOr(deadLetters, p), p.Stream, p.Group, "-", "+")
	}
	return false
}

// deadLettersOr returns a queue's dead-letter stream, or the usual one if its setting was removed.
func deadLettersOr(configured display.Text, p subject) display.Text {
	return cmp.Or(configured, display.Text(queueopts.DeadLetterName(string(p.Stream))))
}

// mayCancel reports whether the user can cancel jobs in the state of j.
func (r *request) mayCancel(p subject, j job) bool {
	if j.State == xqreply.JobScheduled {
		return r.may("XQ.CANCEL", p.Stream, "")
	}
	return j.Unfinished() && r.may("XQ.ABORT", p.Stream, "0-1") && r.may("XDEL", p.Stream, "0-1")
}

// selectedJobs returns the IDs and names in a form.
func (r *request) selectedJobs() (refs []string, _ error) {
	for _, value := range r.PostForm["id"] {
		ref, err := url.QueryUnescape(value)
		if err != nil {
			return nil, err
		}
		refs = append(refs, ref)
	}
	if refs == nil {
		return nil, errNoJobSelected
	}
	return slices.Compact(slices.Sorted(slices.Values(refs))), nil
}

// describeJobs names one job, or counts several.
func describeJobs(refs []string) string {
	if len(refs) == 1 {
		return "job " + display.Text(refs[0]).Short()
	}
	return display.Count(len(refs), "job", "jobs")
}

// cancelMatches cancels the jobs in a state that pass a filter.
func cancelMatches(r *request, p subject, state string) (string, error) {
	only, err := jobFilter(r.PostFormValue("filter"))
	if err != nil || only == nil || state == xqreply.JobScheduled {
		return "", cmp.Or(err, errNoJobSelected)
	}
	jobs, err := r.planner().CancelMatches(r.queueOf(p, ""), state, only)
	if err != nil || jobs.Entries.N == 0 {
		return "", cmp.Or(err, errors.New("no "+state+" job matches the filter"))
	}
	count := jobs.Entries.Of(state+" job", state+" jobs")
	done, err := r.apply(jobs, "Cancel "+count+" of "+p.Stream.String()+" with "+display.Text(r.PostFormValue("filter")).String()+"?", "Cancel "+count)
	return partly(done.Entries, "Cancelled "+display.Count(done.Entries, "job", "jobs")+".", err)
}

func cancelJobs(r *request, p subject) (string, error) {
	if state := r.PostFormValue("all"); state != "" {
		return cancelMatches(r, p, state)
	}
	refs, err := r.selectedJobs()
	if err != nil {
		return "", err
	}
	return r.cancelNamed(p, refs)
}

// cancelNamed cancels jobs by their IDs or names.
func (r *request) cancelNamed(p subject, refs []string) (string, error) {
	button := "Cancel job"
	if len(refs) > 1 {
		button = "Cancel " + describeJobs(refs)
	}
	done, err := r.apply(r.planner().CancelJobs(string(p.Stream), refs), "Cancel "+describeJobs(refs)+" of "+p.Stream.String()+"?", button)
	cancelled := slices.DeleteFunc(refs, func(ref string) bool { return slices.Contains(done.Left, ref) })
	if err == nil && len(done.Left) == 1 {
		err = errors.New(describeJobs(done.Left) + " has already finished, or does not exist")
	} else if err == nil && len(done.Left) > 0 {
		err = errors.New(describeJobs(done.Left) + " have already finished, or do not exist")
	}
	return partly(done.Entries, "Cancelled "+describeJobs(cancelled)+".", err)
}

// retryJobs retries the selected jobs, or all that are in a state now, oldest first.
// Only the button on a blocked job's page runs that job.
func retryJobs(r *request, p subject) (string, error) {
	g, err := r.group(p)
	if err != nil {
		return "", err
	}
	if r.PostFormValue("anyway") != "" {
		return runBlocked(r, p, g)
	}
	jobs, err := r.jobsToRetry(p, g)
	if err != nil {
		return "", err
	}
	var pending, dead []xq.FailedJob
	for _, j := range jobs {
		if j.DeadID != "" {
			dead = append(dead, j)
		} else if !j.ID.IsZero() {
			pending = append(pending, j)
		}
	}
	retried, err := r.xq().RetryInOrder(string(p.Stream), string(p.Group), xq.SortOldestFirst(pending))
	if err == nil {
		q := r.queueOf(p, deadLettersOr(policyOf(g.Settings).DeadLetters(), p))
		done, failed := r.planner().RedriveJobs(q, xq.SortOldestFirst(dead)).Run()
		retried, err = retried+done.Entries, cmp.Or(failed, done.Cause)
	}
	if left := len(jobs) - retried; err == nil && left > 0 {
		err = errors.New(display.Count(left, "job is", "jobs are") + " no longer parked or retrying, or had no dead letter to redrive")
	}
	return partly(retried, "Retried "+display.Count(retried, "job", "jobs")+".", err)
}

// jobsToRetry returns the jobs that a form selects. A name that has no job gets the ID 0-0.
func (r *request) jobsToRetry(p subject, g *overview.Group) (jobs []xq.FailedJob, _ error) {
	if state := r.PostFormValue("all"); state != "" {
		only, err := jobFilter(r.PostFormValue("filter"))
		if err != nil {
			return nil, err
		}
		return r.xq().FailedJobs(r.queueOf(p, policyOf(g.Settings).DeadLetters()), only, state)
	}
	refs, err := r.selectedJobs()
	deadline := time.Now().Add(searchTimeout)
	for i := 0; i < len(refs) && err == nil; i++ {
		var j job
		j, err = r.job(p, g, refs[i], deadline)
		id, _ := streams.ParseID([]byte(j.ID), 0)
		jobs = append(jobs, xq.FailedJob{ID: id, DeadID: j.DeadID})
	}
	return jobs, err
}
