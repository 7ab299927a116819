package xq

import (
	"errors"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/internal/xqreply"
)

// maxExamined is the number of scheduled jobs up to which Dependents examines a stream.
const maxExamined = 10_000

var errDependentsUnknown = errors.New("the dependent jobs cannot be listed")

// Dependents returns the sorted names of the other jobs that the cancellation of some jobs would
// cancel too. refs are as in FindJob.
func (c Client) Dependents(stream string, refs []string) ([]string, error) {
	info, err := c.Info(stream)
	if err != nil || info.Scheduled == 0 || info.Layout.Shards > 0 {
		return nil, err
	}
	queues := workQueuesOf(info)
	if len(queues) == 0 || info.Scheduled > maxExamined {
		return nil, errDependentsUnknown
	}
	q := Queue{Stream: stream, Group: queues[0].Name}
	waitingFor, err := c.waitingFor(q)
	if err == nil && slices.ContainsFunc(refs, IsID) {
		err = c.addDependentsByID(stream, waitingFor)
	}
	if err != nil {
		return nil, err
	}
	canceled := map[string]bool{}
	for _, ref := range refs {
		canceled[ref] = true
	}
	var dependents []string
	for reached := slices.Clone(refs); len(reached) > 0; reached = reached[1:] {
		for _, j := range waitingFor[reached[0]] {
			if !canceled[j.Name] {
				canceled[j.Name] = true
				reached, dependents = append(reached, j.Name), append(dependents, j.Name)
			}
		}
	}
	slices.Sort(dependents)
	return dependents, nil
}

// waiter is a job that waits for others to succeed in a group.
type waiter struct{ Name, Group string }

// waitingFor returns the jobs without ALWAYS, by the names of their dependencies that have not succeeded.
func (c Client) waitingFor(q Queue) (map[string][]waiter, error) {
	all := map[string][]waiter{}
	return all, c.eachPage(q, xqreply.JobScheduled, fieldsBatch, func(page []xqreply.Job) (bool, error) {
		page = slices.DeleteFunc(page, func(j xqreply.Job) bool { return j.Waits == nil || j.Waits.Always })
		var commands [][]any
		for _, j := range page {
			commands = append(commands, []any{"XQ.JOB", q.Stream, q.Group, "NAME", j.Name})
		}
		for i, reply := range c.ReadAll(commands) {
			j, err := xqreply.JobOf(reply)
			if err != nil {
				return false, err
			}
			if j.Waits == nil { // it was released meanwhile
				continue
			}
			for _, d := range j.Waits.After {
				if d.State != xqreply.JobDone {
					all[d.Name] = append(all[d.Name], waiter{page[i].Name, j.Waits.Group})
				}
			}
		}
		return true, nil
	})
}

// addDependentsByID also lists the waiters of each dependency under the ID of its entry.
func (c Client) addDependentsByID(stream string, waitingFor map[string][]waiter) error {
	for names := range slices.Chunk(slices.Collect(maps.Keys(waitingFor)), fieldsBatch) {
		var commands [][]any
		for _, name := range names {
			commands = append(commands, []any{"XQ.JOB", stream, waitingFor[name][0].Group, "NAME", name, "ORNEW"})
		}
		for i, reply := range c.ReadAll(commands) {
			j, err := xqreply.JobOf(reply)
			if err != nil {
				return err
			}
			if j.ID == "" && j.State == xqreply.JobUnknown { // it has lost its entry, whose ID may still cancel its dependents
				return errDependentsUnknown
			}
			for _, id := range []string{j.ID, j.RedrivenAs} {
				if id != "" {
					waitingFor[id] = append(waitingFor[id], waitingFor[names[i]]...)
				}
			}
		}
	}
	return nil
}
