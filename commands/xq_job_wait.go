package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

func blocksForJob(args [][]byte) bool {
	return len(args) > 5 && EqualFold(args[4], "block") && !hasOrNew(args)
}

func (o *jobQuery) waitsFor(g *groups.Group, j *groups.Job) bool {
	return j.State.Active() && (!o.hasSince || string(o.since) == jobRevision(g, j))
}

// wait blocks the command if the job is unchanged, or if its state depends on a cold entry.
func (o *jobQuery) wait(c *Call, s *keyspace.StreamValue, g *groups.Group) (blocked bool) {
	j, cold := o.findUnlessCold(c, s, g)
	if !cold && !o.waitsFor(g, &j) {
		return false
	}
	if c.State != nil {
		c.State.ReportJobs()
	}
	c.Wait = &blocking.Wait{
		Keys: []blocking.Key{{DB: c.DBIndex, Name: string(c.Args[1])}}, Group: string(c.Args[2]), Timeout: o.timeout,
		Job: &blocking.JobWait{ID: o.id, Final: c.Args[:4], Unverified: cold},
	}
	if w := c.Wait; j.Deadline != 0 { // nothing is logged when a job times out
		w.Claim, w.PollAt, w.Member = true, j.Deadline, string(c.Args[3])+" "+string(o.since)
	}
	return true
}

func (o *jobQuery) findUnlessCold(c *Call, s *keyspace.StreamValue, g *groups.Group) (j groups.Job, cold bool) {
	defer recoverWouldBlock(&cold)
	return o.find(c, s, g), false
}

// jobsChanged wakes the commands that wait for a range of jobs.
func (m *Machine) jobsChanged(db int, name string, from, to streams.ID) {
	const recent = 4 // a pipeline repeats the same few signals
	key, ready := blocking.Key{DB: db, Name: name}, m.effects.Ready
	for i := len(ready) - 1; i >= max(len(ready)-recent, 0); i-- {
		if jobs := ready[i].Jobs(); jobs != nil && ready[i].Key == key {
			jobs.Add(from, to)
			return
		}
	}
	jobs := new(blocking.Jobs)
	jobs.Add(from, to)
	m.effects.Ready = append(ready, blocking.Signal{Key: key, Scope: blocking.ForJobs(jobs)})
}
