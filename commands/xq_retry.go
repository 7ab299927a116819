package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XQ.RETRY key group <id ... | NAME name ...>: makes parked, retrying and blocked jobs deliverable now.
var xqRetry = Parsed(Command{
	Name: "xq.retry", Syntax: "XQ.RETRY key group <id [id ...] | NAME name [name ...]>",
	Summary: "Retries parked jobs, ends the backoff of jobs that are retrying, or runs blocked jobs.",
	Differences: "Returns a number per ID: 1 if the job is parked or retrying, or was returned with a delay, or 0 (the job is unchanged). A " +
		"[parked job](../build/queues.md#parked-jobs) starts again with its first attempt, and a retrying one keeps its attempts. The group's " +
		"order and limits still apply. `NAME` returns 1 for a job that is [blocked by a failed " +
		"dependency](../build/workflows.md#failed-dependencies) in this group.",
	Since: "0.7.0", Group: "queue", Complexity: "O(log N) for each ID, or each dependency of a name, with N being the number of pending entries.",
	Level:       feature.Retry,
	History:     [][2]string{{"0.9.0", "Added the `NAME` option."}},
	Forms:       []Form{{Name: "XQ.RETRY with NAME", Level: feature.Workflows, Is: retriesByName}},
	FormerCheck: checkFormerRetry,
	Arguments: []Argument{KeyArgument, groupArgument, {Name: "jobs", Type: "oneof", Args: []Argument{
		{Name: "id", Type: "string", Multiple: true}, {Name: "name", Type: "string", Token: "NAME", Multiple: true, Since: "0.9.0"},
	}}},
	Arity: -4, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:  OneKey(1, "RW", "update"),
	Class: Log,
	Prefetch: func(t *Prefetcher, args [][]byte) {
		s := t.stream(args[1])
		eachID(s, args[3:], func(id streams.ID) { t.one(s, id, streams.PackEntries) })
	},
}, parseXQRetry, runXQRetry, func(c *Call, ids [][]byte) bool { return !retriesByName(c.Args) && nonePending(c, ids) })

func retriesByName(args [][]byte) bool { return len(args) > 4 && EqualFold(args[3], "name") }

// parseXQRetry returns the IDs, or the names.
func parseXQRetry(args [][]byte) ([][]byte, error) {
	if retriesByName(args) {
		return args[4:], nil
	}
	return args[3:], checkIDs(args[3:])
}

func checkFormerRetry(c *Call, args [][]byte) error {
	if c.BelowLevel(feature.Workflows) {
		return checkIDs(args[3:])
	}
	return nil
}

// retryBlocked needs no group, because its deletion blocks jobs too.
func retryBlocked(c *Call, names [][]byte) error {
	if err := checkFormerRetry(c, c.Args); err != nil { // an older version logged it in a transaction
		return err
	}
	k, s, err := c.streamToChange(c.Args[1])
	if err != nil {
		return err
	}
	if s == nil {
		return noSuchKeyOrGroup(c.Args[1], c.Args[2])
	}
	c.Out = wire.AppendArray(c.Out, len(names))
	for _, name := range names {
		j := s.Workflows().Job(string(name))
		forced := j != nil && j.Group == string(c.Args[2]) && s.WorkflowsForWrite().Force(j.Name, hostOf(c, s))
		if forced {
			c.DB.Touch(k)
		}
		c.Out = wire.AppendInt(c.Out, int64(Yes(forced)))
	}
	return nil
}

func runXQRetry(c *Call, ids [][]byte) error {
	if retriesByName(c.Args) {
		return retryBlocked(c, ids)
	}
	k, q, err := groupOfOwner(c)
	if err != nil {
		return err
	}
	if !q.Policy().Queue() {
		return errNotQueue
	}
	if x := q.s.Index(); x != nil && x.Compacts && x.Building() {
		return indexingError(c, q.s)
	}
	c.Out = wire.AppendArray(c.Out, len(ids))
	for _, text := range ids {
		id, _ := streams.ParseID(text, 0)
		retried := int64(0)
		if c.Applying && retryJob(c, q, id) {
			retried = 1
		}
		c.Out = wire.AppendInt(c.Out, retried)
	}
	if q.isReleased {
		c.SignalKey(k, c.Args[1])
	}
	return nil
}

// isReturned reports whether a job was released with a delay, but without using an attempt.
func isReturned(c *Call, p groups.Pending, state groups.JobState) bool {
	return c.Level >= feature.RetryReturned && state == groups.JobWaiting && p.Due != 0 && !p.Waits()
}

func retryJob(c *Call, q *queueGroup, id streams.ID) bool {
	p, pending := q.Get(id)
	if !pending {
		return false
	}
	jobs := groups.JobLister{Group: q.Group, Stream: q.s.Stream, Now: c.Now, Began: c.LeaderSince}
	switch state := jobs.Job(id).State; {
	case state == groups.JobParked && isSuperseded(c, q.s, id):
		return false
	case state == groups.JobParked:
		q.Ack(id)
		offerAgain(c, q.s, q.Group, id)
		q.isReleased = true
	case state != groups.JobRetrying && !isReturned(c, p, state):
		return false
	case p.Due > c.Now && !p.Waits():
		holdDelivery(c, q, p, p.Count, 0)
	}
	return true
}
