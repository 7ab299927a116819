package commands

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XQ.JOB key group <id | NAME name> [ORNEW | BLOCK milliseconds [SINCE revision]]: the state of a job in a work queue.
var xqJob = Parsed(Command{
	Name: "xq.job", Syntax: "XQ.JOB key group <id | NAME name> [ORNEW | BLOCK milliseconds [SINCE revision]]",
	Summary: "Returns the state of a job in a work queue, with its error, progress or result.",
	Differences: "Returns a map with `id`, `state` and [further fields](../build/jobs.md#fields-of-xqjob). `NAME` selects a schedule, or the " +
		"latest job that it has added. With `ORNEW`, a group that is missing or not yet a work queue reports the jobs that are scheduled or " +
		"waiting for it, with a null `revision`. `BLOCK` waits while the job is waiting, running or retrying, with `NAME` also while it is " +
		"scheduled and not blocked, and with `SINCE` only while it has that revision. At the timeout (0 for none), and in MULTI and scripts, " +
		"it returns the current state.",
	Since: "0.6.0", Group: "queue", Complexity: "O(log N) with N the number of entries and records; for a job that waits for others, for each dependency.",
	Level: feature.JobRecords,
	History: [][2]string{
		{"0.7.0", "Added the `ORNEW` option and the `result-dropped` field."},
		{"0.9.0", "Added `BLOCK` with `NAME`, and the fields for attempts and dependencies."},
		{"0.10.0", "Added the `type`, `started`, `name` and `workflow` fields."},
	},
	Forms:       []Form{{Name: "XQ.JOB with ORNEW", Level: feature.JobNames, Is: hasOrNew}},
	FormerCheck: checkFormerJob,
	Arguments: []Argument{KeyArgument, groupArgument, {Name: "job", Type: "oneof", Args: []Argument{
		{Name: "id", Type: "string"}, {Name: "name", Type: "string", Token: "NAME"},
	}},
		{Name: "milliseconds", Type: "integer", Token: "BLOCK", Optional: true}, {Name: "revision", Type: "string", Token: "SINCE", Optional: true},
		{Name: "ornew", Type: "pure-token", Token: "ORNEW", Optional: true, Since: "0.7.0"},
	},
	Arity: -4, Flags: ReadOnly | Blocking, Categories: CatRead | CatStream | CatSlow | CatBlocking,
	Keys:     OneKey(1, "RO", "access"),
	Class:    Read,
	MayBlock: blocksForJob,
	Tips:     []string{"nondeterministic_output"},
}, parseXQJob, runXQJob, nil)

var errNotQueue = errors.New("ERR the group is not a work queue: set ACKWAIT with XQ.ALTER")

// jobQuery holds the arguments of XQ.JOB.
type jobQuery struct {
	id     streams.ID
	byName bool
	name   []byte
	orNew  bool

	block, hasSince bool
	timeout         time.Duration
	since           []byte
}

func hasOrNew(args [][]byte) bool {
	length := 5
	if len(args) > 3 && EqualFold(args[3], "name") {
		length++
	}
	return len(args) == length && EqualFold(args[length-1], "ornew")
}

// checkFormerJob implements Command.FormerCheck.
func checkFormerJob(c *Call, args [][]byte) (err error) {
	if c.BelowLevel(feature.JobNames) || c.BelowLevel(feature.Workflows) && !hasOrNew(args) {
		_, err = parseJobSelector(args)
	}
	return err
}

func parseXQJob(args [][]byte) (jobQuery, error) {
	if blocksByName(args) {
		o, err := parseJobSelector(slices.Concat(args[:3], [][]byte{[]byte("0-0")}, args[5:]))
		o.byName, o.name = true, args[4]
		return o, err
	}
	if !hasOrNew(args) && len(args) != 5 && EqualFold(args[3], "name") {
		return jobQuery{}, fmt.Errorf("%w: NAME needs one name, which only ORNEW or BLOCK milliseconds [SINCE revision] can follow", ErrSyntax)
	}
	if !hasOrNew(args) {
		return parseJobSelector(args)
	}
	o, err := parseJobSelector(args[:len(args)-1])
	o.orNew = true
	return o, err
}

// parseJobSelector parses the arguments that version 0.6.0 has.
func parseJobSelector(args [][]byte) (o jobQuery, err error) {
	o.byName, o.block = EqualFold(args[3], "name"), blocksByID(args)
	o.hasSince = o.block && len(args) == 8 && EqualFold(args[6], "since")
	switch {
	case o.byName && len(args) == 5:
		o.name = args[4]
		return o, nil
	case o.byName:
		return o, fmt.Errorf("%w: NAME needs one name, and cannot block", ErrSyntax)
	case o.hasSince:
		o.since = args[7]
	case len(args) != 4 && !(o.block && len(args) == 6):
		return o, fmt.Errorf("%w: only BLOCK milliseconds [SINCE revision] can follow the ID", ErrSyntax)
	}
	o.id, err = parseID(args[3])
	if err == nil && o.block {
		o.timeout, err = ParseTimeout(args[5], maxTimeout)
	}
	return o, err
}

func runXQJob(c *Call, o jobQuery) error {
	c.skipsExpired = c.skipsExpired || c.Woken        // a waiter for a job cannot log the expiry
	if err := checkFormerJob(c, c.Args); err != nil { // an older version logged it in a transaction
		return err
	}
	s, g, err := workQueueOf(c)
	if err != nil && o.orNew && s != nil {
		o.appendEarly(c, s, g)
		return nil
	}
	if err != nil {
		return err
	}
	if o.block && o.byName && s.Shard() != nil {
		return errBlockOnTopic
	}
	if o.block && !c.InExec && o.wait(c, s, g) {
		return nil
	}
	if waiting := o.waiting(s); waiting != nil {
		replyWaiting(c, s, g, waiting, waitingRevision(s, waiting))
		return nil
	}
	j := o.find(c, s, g)
	if done, ok := awaitedSuccess(s, c.Args[2], o.name); ok && o.byName && j.State == groups.JobUnknown {
		j = done
	}
	if j.State == groups.JobRunning && !o.block && mustStartAckWait(c) {
		return ErrExpired
	}
	o.reply(c, s, g, &j, jobRevision(g, &j))
	return nil
}

func (o *jobQuery) reply(c *Call, s *keyspace.StreamValue, g *groups.Group, j *groups.Job, revision string) {
	var name jobName
	switch {
	case c.Level < feature.WholeWorkflows:
		c.Out = appendJob(c.Out, c, g, j, revision, 0)
		return
	case !o.byName:
		name = nameOfJob(s, g, j)
	case j.State != groups.JobUnknown || s.Workflows().Step(string(o.name)) != nil:
		name = describeName(s, g, string(o.name), j)
	}
	c.Out = name.appendTo(appendJob(c.Out, c, g, j, revision, name.fields()), c.Proto)
}

// appendEarly replies for a group that no worker has set up yet. g may be nil.
func (o *jobQuery) appendEarly(c *Call, s *keyspace.StreamValue, g *groups.Group) {
	if g == nil {
		g = newQueue()
	}
	if waiting := o.waiting(s); waiting != nil {
		replyWaiting(c, s, g, waiting, "")
		return
	}
	j := o.find(c, s, g)
	if j.State != groups.JobScheduled && j.State != groups.JobWaiting && j.State != groups.JobCancelled {
		j = groups.Job{ID: o.id, Attempts: -1}
	}
	// Clients cancel a waiting job with XDEL, which must not delete a job that may have run. It is not
	// reported as unknown, because that ends the waits of 0.7.0's clients, and the group may yet start.
	emulates070 := c.inScript && c.BelowLevel(feature.ReceivedJobs)
	if j.State == groups.JobWaiting && !emulates070 && mayBeReceived(c, s, j.ID) {
		j.State = groups.JobScheduled
	}
	o.reply(c, s, g, &j, "")
}

// mayBeReceived reports whether any group may have delivered an existing entry. A group that has
// skipped the entry counts too, unless its filter rejects the entry.
func mayBeReceived(c *Call, s *keyspace.StreamValue, id streams.ID) (received bool) {
	c.Cost += s.NumGroups()
	s.EachGroup(func(name string, g *groups.Group) bool {
		received = g.Reached(id)
		if f := s.FilterOf(name); received && f != nil && !s.Lost(id, streams.PackEntries) {
			entry := s.Range(id, id)
			received = !entry.Next() || f.Matches(entry.AppendFields(nil))
		}
		return !received
	})
	return received
}

// workQueueOf looks up the key and the group that are a read's first arguments. With an error, it
// returns those that exist.
func workQueueOf(c *Call) (*keyspace.StreamValue, *groups.Group, error) {
	s, err := c.Stream(c.Args[1])
	if err != nil {
		return nil, nil, err
	}
	if s == nil || s.Group(c.Args[2]) == nil {
		return s, nil, noSuchKeyOrGroup(c.Args[1], c.Args[2])
	}
	g := s.Group(c.Args[2])
	if !g.Policy().Queue() {
		return s, g, errNotQueue
	}
	return s, g, nil
}

// mustStartAckWait reports whether a read of running jobs must be logged. On an idle partition, no other log entry would start ACKWAIT.
func mustStartAckWait(c *Call) bool { return c.tenureEnded && !c.Applying && !c.skipsExpired }

// ackWaitBegan returns the earliest time at which the ACKWAIT of a job can have begun.
func ackWaitBegan(c *Call) int64 {
	if c.tenureEnded {
		return c.Now
	}
	return c.LeaderSince
}

// jobsOf returns the jobs of a work queue, as the log's feature level sees them.
func jobsOf(c *Call, s *keyspace.StreamValue, g *groups.Group, began int64) groups.JobLister {
	return groups.JobLister{
		Group: g, Stream: s.Stream, Now: c.Now, Began: began,
		Exact: !c.inScript || !c.BelowLevel(feature.ExactWaiting), FiltersQueued: c.Level < feature.RequeuedJobs,
	}
}

// find returns the job. A name selects the next occurrence of a repeating schedule unless the history has its latest job.
func (o *jobQuery) find(c *Call, s *keyspace.StreamValue, g *groups.Group) groups.Job {
	jobs := jobsOf(c, s, g, ackWaitBegan(c))
	if !o.byName {
		j := jobs.Job(o.id)
		if j.State != groups.JobUnknown {
			return j
		}
		if step, ok := stepJob(s, g, s.Workflows().StepOf(o.id)); ok {
			return step
		}
		return j
	}

	name := string(o.name)
	next := s.Scheduled().Get(name)
	_, isRecorded := g.NamedJob(name)
	isRecorded = isRecorded || (c.Level >= feature.TextsFirst && g.Policy().History > 0)
	if id, ok := entryOfName(s, g, name); ok && (isRecorded || next == nil) {
		if j := jobs.Job(id); j.State != groups.JobUnknown {
			return j
		}
	}
	if next != nil {
		return groups.Job{State: groups.JobScheduled, Due: next.At}
	}
	if step, ok := stepJob(s, g, s.Workflows().Step(name)); ok {
		return step
	}
	if at, ok := s.Workflows().CancelledAt(name, c.Now); ok {
		return groups.Job{State: groups.JobCancelled, Finished: at}
	}
	return groups.Job{Attempts: -1}
}

// appendJob appends a job as a map, to which the caller appends more fields.
func appendJob(b []byte, c *Call, g *groups.Group, j *groups.Job, revision string, more int) []byte {
	dropped := j.ResultDropped && !c.BelowLevel(feature.DroppedResults)
	if dropped {
		more++
	}
	b = appendJobFields(wire.AppendMap(b, c.Proto, countJobFields(j)+1+more), c.Proto, g, j)
	b = wire.AppendBulkString(b, "revision")
	if revision == "" {
		b = wire.AppendNull(b, c.Proto)
	} else {
		b = wire.AppendBulkString(b, revision)
	}
	if dropped {
		b = wire.AppendInt(wire.AppendBulkString(b, "result-dropped"), 1)
	}
	return b
}

// jobRevision encodes the fields again, so that it does not depend on the client's protocol.
func jobRevision(g *groups.Group, j *groups.Job) string {
	return fmt.Sprintf("%016x", xxh3.Hash(appendJobFields(make([]byte, 0, 512), wire.RESP2, g, j)))
}

// countJobFields returns the number of fields that appendJobFields appends.
func countJobFields(j *groups.Job) int {
	const always = 11
	return always + Yes(j.Failed != nil) + Yes(j.Type != "") + Yes(j.Started != 0)
}

func appendJobFields(b []byte, proto wire.Proto, g *groups.Group, j *groups.Job) []byte {
	m := mapReply{b, proto}
	m.id("id", j.ID)
	m.text("state", j.State.String(), true)
	m.number("attempts", j.Attempts, j.Attempts >= 0)
	m.text("consumer", g.Name(j.Consumer), j.Consumer != groups.NoOwner)
	m.time("due", j.Due)
	m.time("finished", j.Finished)
	m.text("error", j.Error, j.Error != "")
	m.optionalText("progress", j.Progress)
	m.optionalText("result", j.Result)
	m.id("dead-id", j.DeadID)
	m.id("redriven-as", j.RedrivenAs)
	if j.Type != "" {
		m.text("type", j.Type, true)
	}
	if j.Started != 0 {
		m.time("started", j.Started)
	}

	b = m.b
	if j.Failed != nil {
		b = wire.AppendArray(wire.AppendBulkString(b, "earlier-attempts"), len(j.Failed))
		for _, a := range j.Failed {
			b = wire.AppendInt(wire.AppendArray(b, 3), a.Ended)
			b = wire.AppendBulkString(wire.AppendBulkString(b, a.Consumer), a.Error)
		}
	}
	return b
}
