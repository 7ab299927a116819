package admin

import (
	"cmp"
	"context"
	"fmt"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/streams"
)

// This file translates between jobs and their dead letters, so that a command accepts either. The
// two streams can have the same ID, so each command prefers its own kind.

// findJob is like xq.Client.FindJob, and also accepts the ID of a job's dead letter.
func (a *Admin) findJob(ctx context.Context, stream, group, ref string) (xqreply.Job, error) {
	j, err := a.XQ(ctx).FindJob(stream, group, ref)
	id, isID := streams.ParseID([]byte(ref), 0)
	if err != nil || j.State != xqreply.JobUnknown || !isID || id.IsZero() {
		return j, err
	}

	// Both reads are optional, so the job remains unknown if the user may not run them.
	d, found, _ := a.deadLetter(ctx, origin{a.queue(ctx, stream, group).DeadLetters, stream, group}, id)
	if !found {
		return j, nil
	}
	entries, err := a.Do(ctx, "XRANGE", stream, id.String(), id.String()).Slice()
	if err != nil || len(entries) > 0 { // ref is also a job that has finished without a record
		return j, nil
	}

	a.Server.Notify(fmt.Sprintf("%s is the dead letter of job %s.", d.ID, d.JobID))
	j, err = a.XQ(ctx).Job(stream, group, string(d.JobID))
	if j.State == xqreply.JobUnknown { // the group has no history
		j = xqreply.Job{
			ID: j.ID, State: xqreply.JobDead, Attempts: d.knownAttempts(),
			Finished: d.TimeMs, Error: string(cmp.Or(d.Error, d.Reason)), DeadID: d.ID,
		}
	}
	return j, err
}

// deadLetter returns the dead letter with an ID, and whether the origin has one.
func (a *Admin) deadLetter(ctx context.Context, of origin, id streams.ID) (letter DeadLetter, found bool, err error) {
	err = a.eachDeadLetter(ctx, client.Range{Stream: of.dlq, From: id, To: id}, of, nil, func(d DeadLetter) bool {
		letter, found = d, true
		return false
	})
	return letter, found, err
}

// jobsOfLetters returns the jobs of the references that are dead letters of any work queue, and the
// other references.
func (a *Admin) jobsOfLetters(ctx context.Context, stream string, refs []string) (jobs, others []string) {
	if len(refs) == 0 {
		return nil, nil
	}

	queues, _ := a.XQ(ctx).WorkQueues(stream) // the user may lack the permission
	jobOf := func(ref string) string {
		for _, g := range queues {
			if j, _ := a.findJob(ctx, stream, g.Name, ref); j.DeadID == ref && j.ID != ref {
				return j.ID
			}
		}
		return ""
	}

	for _, ref := range refs {
		if id := jobOf(ref); id != "" {
			jobs = append(jobs, id)
		} else {
			others = append(others, ref)
		}
	}
	return jobs, others
}

// letterID returns the ID of the dead letter that ref names: by its own ID, or by the ID or the name
// of its job.
func (a *Admin) letterID(ctx context.Context, of origin, ref string) (streams.ID, error) {
	if id, isID := streams.ParseID([]byte(ref), 0); isID {
		if _, found, err := a.deadLetter(ctx, of, id); found || err != nil {
			return id, err
		}
	}

	j, err := a.XQ(ctx).FindJob(of.stream, of.group, ref)
	if err == nil {
		j, err = a.followRedrives(ctx, xq.Queue{Stream: of.stream, Group: of.group}, j)
	}
	id, hasLetter := streams.ParseID([]byte(j.DeadID), 0)
	switch {
	case err != nil:
		return id, fmt.Errorf("%s is no dead letter of this group, and cannot be looked up as a job: %w", display.Text(ref), err)
	case j.State == xqreply.JobUnknown:
		err = fmt.Errorf("%s is no dead letter of this group, and no recorded job: use the ID that millrace dlq list shows", display.Text(ref))
		return id, withHint(err, a.WorkflowHint(ctx, "retry", of.stream, ref))
	case j.State != xqreply.JobDead || !hasLetter:
		return id, fmt.Errorf("job %s has no dead letter: it is %s", display.Text(ref), j.State)
	}
	return id, nil
}

// followRedrives returns the state of a job under the latest ID that a redrive has given it.
func (a *Admin) followRedrives(ctx context.Context, q xq.Queue, j xqreply.Job) (_ xqreply.Job, err error) {
	for err == nil && j.RedrivenAs != "" {
		j, err = a.XQ(ctx).Job(q.Stream, q.Group, j.RedrivenAs)
	}
	return j, err
}
