package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/server/xq/plan"
	"github.com/millrace-io/millrace/streams"
)

// namedJob is a job, with the text by which the user has named it.
type namedJob struct {
	xqreply.Job
	ref string
}

// RetryJobs retries the parked, retrying and returned ones among some jobs, redrives the dead ones,
// and runs the blocked ones without their failed dependencies. It returns an error if there are others.
func (a *Admin) RetryJobs(ctx context.Context, stream, group string, refs []string) (Done, error) {
	group, noQueue := a.chooseQueue(ctx, stream, group)
	if noQueue != nil && !errors.Is(noQueue, errNoQueue) {
		return Done{}, noQueue
	}

	r := retries{Admin: a, q: xq.Queue{Stream: stream, Group: group}}
	var added, dead, waiting []namedJob
	seen := map[string]bool{} // a job can be named in several ways
	for _, ref := range slices.Sorted(slices.Values(refs)) {
		j, err := a.findJob(ctx, stream, group, ref)
		if err == nil {
			j, err = a.followRedrives(ctx, r.q, j)
		}
		switch {
		case seen[cmp.Or(j.ID, ref)]:
		case j.Waits != nil: // it needs no work queue, because deleting the group blocks jobs too
			waiting = append(waiting, namedJob{j, ref})
		case noQueue != nil || err != nil:
			return Done{}, cmp.Or(noQueue, err)
		case j.State == xqreply.JobDead && j.DeadID != "":
			dead = append(dead, namedJob{j, ref})
		default:
			added = append(added, namedJob{j, ref})
		}
		seen[cmp.Or(j.ID, ref)] = true
	}

	err := r.retry(ctx, added)
	if err == nil {
		err = r.redrive(ctx, dead)
	}
	if err == nil { // last, so that a job that the others unblock waits for them
		err = r.runBlocked(ctx, waiting)
	}
	if err != nil {
		return Done{}, fmt.Errorf("stopped after retrying %s: %w", display.Count(r.count, "job", "jobs"), err)
	}
	return r.result(ctx)
}

// retries is one call of RetryJobs.
type retries struct {
	*Admin
	q xq.Queue

	count     int
	readded   int      // redriven jobs that are new entries; count includes them
	forced    []string // blocked jobs that run anyway; count includes them
	unblocked []string // jobs that wait for others, and are not blocked
	stayDead  []string
	others    []string
}

func (r *retries) retry(ctx context.Context, jobs []namedJob) error {
	if len(jobs) == 0 {
		return nil
	}

	ids := make([]string, len(jobs))
	for i, j := range jobs {
		ids[i] = cmp.Or(j.ID, "0-0")
	}
	retried, err := r.XQ(ctx).Retry(r.q.Stream, r.q.Group, ids...)
	for i, ok := range retried {
		if ok {
			r.count++
		} else {
			r.others = append(r.others, jobs[i].ref)
		}
	}
	return err
}

func (r *retries) redrive(ctx context.Context, jobs []namedJob) error {
	if len(jobs) == 0 {
		return nil
	}

	var failed []xq.FailedJob
	refs := map[string]string{}
	for _, j := range jobs {
		id, _ := streams.ParseID([]byte(j.ID), 0) // it comes from a reply
		failed = append(failed, xq.FailedJob{ID: id, DeadID: j.DeadID})
		refs[j.DeadID] = j.ref
	}

	q := r.queue(ctx, r.q.Stream, r.q.Group)
	for _, j := range xq.SortOldestFirst(failed) {
		moved, err := r.planner(ctx).RedriveJobs(q, []xq.FailedJob{j}).Run()
		if err := cmp.Or(err, moved.Cause); err != nil {
			return redisconn.ExplainDeadLetterKey(err, q.Stream, q.DeadLetters, "read and write")
		}

		r.count += moved.Entries
		r.readded += moved.Readded
		if moved.Entries == 0 {
			r.stayDead = append(r.stayDead, refs[j.DeadID])
		}
	}
	return nil
}

func (r *retries) runBlocked(ctx context.Context, jobs []namedJob) error {
	for _, j := range jobs {
		switch released, err := r.XQ(ctx).RunBlocked(r.q.Stream, j.ref, j.Job); {
		case err != nil:
			return err
		case released:
			r.count++
			r.forced = append(r.forced, j.ref)
		default:
			r.unblocked = append(r.unblocked, j.ref)
		}
	}
	return nil
}

func (r *retries) result(ctx context.Context) (Done, error) {
	parts := []string{display.Count(r.count, "job", "jobs")}
	if r.forced != nil {
		runs := display.Plural(len(r.forced), " runs without its", " run without their")
		parts = append(parts, strings.Join(r.forced, ", ")+runs+" failed or unfinished dependencies")
	}

	var problems []string
	report := func(problem string, refs []string) {
		if refs != nil {
			problems = append(problems, problem+": "+strings.Join(refs, ", "))
		}
	}
	report("not blocked, and still waiting for dependencies", r.unblocked)
	report("still dead, because the dead letter is deleted or obsolete, or the job was canceled", r.stayDead)
	report("neither parked nor retrying, or replaced by a later entry", r.others)
	if r.others != nil {
		problems = append(problems, cmp.Or(r.WorkflowHint(ctx, "retry", r.q.Stream, r.others...),
			"for a dead job without a record, pass the ID that millrace dlq list shows"))
	}

	text := strings.Join(append(parts, problems...), "; ")
	if problems != nil {
		return Done{}, errors.New("retried " + text)
	}
	return done(r.count, "Retried %s.%s", text, plan.Result{Readded: r.readded}.ReaddedNote()), nil
}

// RetryAllJobs retries the jobs that are parked, retrying or returned now and pass a filter, oldest first.
func (a *Admin) RetryAllJobs(ctx context.Context, stream, group string, only *filter.Filter) (Done, error) {
	group, err := a.chooseQueue(ctx, stream, group)
	if err != nil {
		return Done{}, err
	}
	// In this order, the listing also finds a job that is parked meanwhile.
	jobs, err := a.XQ(ctx).FailedJobs(xq.Queue{Stream: stream, Group: group}, only, xqreply.JobWaiting, xqreply.JobRetrying, xqreply.JobParked)
	if err != nil {
		return Done{}, err
	}
	retried, err := a.XQ(ctx).RetryInOrder(stream, group, jobs)
	count := display.Count(retried, "job", "jobs")
	switch {
	case err != nil:
		return Done{}, fmt.Errorf("stopped after retrying %s: %w", count, err)
	case len(jobs) == 0:
		return done(0, "Retried 0 jobs. For dead jobs, use millrace dlq redrive."), nil
	case retried < len(jobs):
		skipped := display.Count(len(jobs)-retried, "job that is", "jobs that are")
		return done(retried, "Retried %s. Skipped %s no longer parked or retrying, or replaced by a later entry.", count, skipped), nil
	}
	return done(retried, "Retried %s.", count), nil
}
