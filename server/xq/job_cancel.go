package xq

import (
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// CancelJob cancels a job for all groups, and reports whether it did. ref is as in FindJob.
// The server then cancels the jobs that wait for it.
func (c Client) CancelJob(stream, ref string) (bool, error) {
	others, err := c.CancelJobs(stream, ref)
	return len(others) == 0 && err == nil, err
}

// CancelJobs is like CancelJob, and returns the references that it has not canceled.
func (c Client) CancelJobs(stream string, refs ...string) (others []string, err error) {
	if len(refs) > 1 {
		names := slices.DeleteFunc(slices.Clone(refs), xqreply.IsFullID)
		canceled, err := c.cancelWaiting(stream, c.namesWhere(stream, names, func(j xqreply.Job) bool { return j.Waits != nil }))
		refs = without(refs, canceled)
		if err != nil {
			return refs, err
		}
	}
	ids := slices.DeleteFunc(slices.Clone(refs), func(ref string) bool { return !IsID(ref) })
	aborted, err := c.abort(stream, ids)
	if err != nil {
		return refs, err
	}
	refs = without(refs, aborted)
	for i, ref := range refs {
		canceled, err := c.cancelIndirectly(stream, ref)
		if err != nil {
			return append(others, refs[i:]...), err
		}
		if !canceled {
			others = append(others, ref)
		}
	}
	return others, nil
}

// abort returns the IDs of the jobs that a work queue had not finished.
func (c Client) abort(stream string, ids []string) (aborted []string, _ error) {
	if len(ids) == 0 {
		return nil, nil
	}
	replies, err := c.Change(append([]any{"XQ.ABORT", stream}, redisconn.Args(ids)...)...).BoolSlice()
	for i, ok := range replies {
		if ok {
			aborted = append(aborted, ids[i])
		}
	}
	return aborted, err
}

// cancelIndirectly cancels a schedule, or a job that a schedule or a redrive has added.
func (c Client) cancelIndirectly(stream, ref string) (bool, error) {
	removed, err := c.Cancel(stream, ref)
	if IsID(ref) && errcode.Is(err, errcode.NoPerm) { // an ID needs no permission for schedules
		err = nil
	}
	if err != nil || removed > 0 {
		return err == nil, err
	}
	info, err := c.Info(stream)
	switch {
	case errcode.Is(err, errcode.NoSuchKey):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("check whether %s was added by a schedule, or redriven with a new ID: %w", ref, err)
	}
	queues := workQueuesOf(info)
	if len(queues) == 0 {
		return c.cancelEarly(stream, ref, len(info.Groups) > 0)
	}
	var ids []string
	for _, g := range queues {
		j, err := c.FindJob(stream, g.Name, ref)
		for err == nil && j.ID != "" && !slices.Contains(ids, j.ID) {
			ids = append(ids, j.ID)
			if j.RedrivenAs != "" {
				j, err = c.Job(stream, g.Name, j.RedrivenAs)
			}
		}
		if err != nil {
			return false, err
		}
	}
	aborted, err := c.abort(stream, slices.DeleteFunc(ids, func(id string) bool { return id == ref }))
	return aborted != nil, err
}

// cancelEarly cancels a job that waits for the first worker, which will create its group.
// XQ.ABORT comes first, because XDEL would block the job's dependents instead of canceling them.
// If the stream has plain groups, an entry without dependents may be no job, and stays.
func (c Client) cancelEarly(stream, ref string, hasGroups bool) (bool, error) {
	j, err := c.FindJob(stream, "", ref)
	if errcode.Is(err, errcode.NoGroup) {
		return false, nil
	}
	if err != nil || j.State != xqreply.JobWaiting {
		return false, err
	}
	if aborted, err := c.abort(stream, []string{j.ID}); err != nil || aborted != nil || hasGroups {
		return aborted != nil, err
	}
	return c.Change("XDEL", stream, j.ID).Bool()
}
