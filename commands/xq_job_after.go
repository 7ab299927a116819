package commands

import (
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/resp/wire"
)

// This file has what XQ.JOB and XQ.JOBS report about a job that waits for others.

// waitingFields is the number of fields that appendWaiting appends.
const waitingFields = 5

// waiting returns the job that the query selects, if that waits for others.
func (o *jobQuery) waiting(s *keyspace.StreamValue) *workflow.Job {
	if !o.byName {
		return nil
	}
	return s.Workflows().Job(string(o.name))
}

// awaitedSuccess returns a job that has left the history, if others still wait for it.
func awaitedSuccess(s *keyspace.StreamValue, group, name []byte) (j groups.Job, ok bool) {
	d := s.Workflows().Dependency(workflow.Key{Name: string(name), Group: string(group)})
	if d == nil || d.State != workflow.Done {
		return j, false
	}
	j = groups.Job{ID: d.ID, State: groups.JobDone, Attempts: -1, ResultDropped: d.Dropped}
	if d.Result != "" {
		j.Result = &d.Result
	}
	return j, true
}

func waitingRevision(s *keyspace.StreamValue, j *workflow.Job) string {
	blocker, blocked := s.Workflows().BlockedBy(j)
	return fmt.Sprintf("%016x", xxh3.Hash(fmt.Append(nil, j.Remaining(), blocked, blocker)))
}

// appendWaiting appends a job as a map, to which the caller appends more fields.
func appendWaiting(b []byte, c *Call, s *keyspace.StreamValue, g *groups.Group, j *workflow.Job, revision string, more int) []byte {
	b = appendJob(b, c, g, &groups.Job{State: groups.JobScheduled}, revision, waitingFields+more)
	b = wire.AppendBulkString(wire.AppendBulkString(b, "after-group"), j.Group)
	b = wire.AppendInt(wire.AppendBulkString(b, "always"), int64(Yes(j.Always)))
	b = wire.AppendInt(wire.AppendBulkString(b, "remaining"), int64(j.Remaining()))
	b = wire.AppendBulkString(b, "blocked-by")
	if blocker, blocked := s.Workflows().BlockedBy(j); blocked {
		b = wire.AppendBulkString(b, blocker)
	} else {
		b = wire.AppendNull(b, c.Proto)
	}
	b = wire.AppendArray(wire.AppendBulkString(b, "fields"), len(j.Fields))
	for _, f := range j.Fields {
		b = wire.AppendBulk(b, f)
	}
	return b
}

// replyWaiting is the reply of XQ.JOB, which also lists the dependencies.
func replyWaiting(c *Call, s *keyspace.StreamValue, g *groups.Group, j *workflow.Job, revision string) {
	c.Cost += len(j.After)
	name, reportsName := describeName(s, g, j.Name, &groups.Job{}), c.Level >= feature.WholeWorkflows
	c.Out = appendWaiting(c.Out, c, s, g, j, revision, 1+Yes(reportsName)*name.fields())
	c.Out = wire.AppendArray(wire.AppendBulkString(c.Out, "after"), len(j.After))
	for _, name := range j.After {
		d := s.Workflows().Dependency(workflow.Key{Name: name, Group: j.Group})
		c.Out = wire.AppendBulkString(wire.AppendBulkString(wire.AppendArray(c.Out, 2), name), dependencyState(c, s, d, ackWaitBegan(c)))
	}
	if reportsName {
		c.Out = name.appendTo(c.Out, c.Proto)
	}
}
