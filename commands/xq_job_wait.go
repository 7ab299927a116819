package commands

import (
	"errors"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

var errBlockOnTopic = errors.New("ERR XQ.JOB cannot block with NAME on a topic: poll it, or use the job's ID")

func blocksForJob(args [][]byte) bool { return blocksByID(args) || blocksByName(args) }

func blocksByID(args [][]byte) bool {
	return len(args) > 5 && EqualFold(args[4], "block") && !hasOrNew(args)
}

func blocksByName(args [][]byte) bool {
	fits := len(args) == 7 || len(args) == 9 && EqualFold(args[7], "since")
	return fits && EqualFold(args[3], "name") && EqualFold(args[5], "block")
}

func (o *jobQuery) waitsFor(s *keyspace.StreamValue, g *groups.Group, j *groups.Job) bool {
	if waiting := o.waiting(s); waiting != nil {
		return !waiting.Blocked() && (!o.hasSince || string(o.since) == waitingRevision(s, waiting))
	}
	return (j.State.Active() || j.State == groups.JobScheduled) && (!o.hasSince || string(o.since) == jobRevision(g, j))
}

// watched returns the ID whose changes wake the command, and the arguments without BLOCK.
func (o *jobQuery) watched(c *Call, s *keyspace.StreamValue, g *groups.Group, j *groups.Job) (id streams.ID, final [][]byte) {
	id, hasEntry := entryOfName(s, g, string(o.name))
	switch {
	case !o.byName:
		return o.id, c.Args[:4]
	case !j.ID.IsZero():
		id = j.ID
	case !hasEntry || j.State == groups.JobScheduled:
		id = keyspace.IDOfName(string(o.name))
	}
	return id, c.Args[:5]
}

// wait blocks the command if the job is unchanged, or if its state depends on a cold entry.
func (o *jobQuery) wait(c *Call, s *keyspace.StreamValue, g *groups.Group) (blocked bool) {
	j, cold := o.findUnlessCold(c, s, g)
	if !cold && !o.waitsFor(s, g, &j) {
		return false
	}
	id, final := o.watched(c, s, g, &j)
	if c.State != nil {
		c.State.ReportJobs()
	}
	c.Wait = &blocking.Wait{
		Keys: []blocking.Key{{DB: c.DBIndex, Name: string(c.Args[1])}}, Group: string(c.Args[2]), Timeout: o.timeout,
		Job: &blocking.JobWait{ID: id, Final: final, Unverified: cold},
	}
	if w := c.Wait; j.Deadline != 0 { // nothing is logged when a job times out
		w.Claim, w.PollAt, w.Member = true, j.Deadline, id.String()+" "+string(o.since)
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
