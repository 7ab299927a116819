package commands

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/resp/wire"
)

// XQ.JOBS key group [state [COUNT n] [CURSOR c]]: the jobs of a work queue in one state, or the number in each.
var xqJobs = Parsed(Command{
	Name: "xq.jobs", Syntax: "XQ.JOBS key group [state [COUNT count] [CURSOR cursor]]",
	Summary: "Returns the jobs of a work queue that are in one state, or the number of jobs in each state.",
	Differences: "With a state, it returns the cursor of the next page, or `0` after the last, and the jobs. Each has the fields of XQ.JOB, " +
		"and the `cursor` that continues after it. `COUNT` defaults to 100. Without HISTORY, the counts of finished jobs are null. See [listing jobs](../build/jobs.md#listing-and-counting-jobs).",
	Since: "0.7.0", Group: "queue",
	Complexity: "O(M log N) with M the number of jobs returned. Without a state, O(P) with P the number of pending entries.",
	Level:      feature.JobLists,
	Arguments: []Argument{
		KeyArgument, groupArgument, {Name: "state", Type: "string", Optional: true}, CountArgument, cursorArgument,
	},
	Arity: -3, Flags: ReadOnly, Categories: CatRead | CatStream | CatSlow,
	Keys:  OneKey(1, "RO", "access"),
	Class: Read,
	Tips:  []string{"nondeterministic_output"},
}, parseXQJobs, runXQJobs, nil)

var (
	listedStates = []groups.JobState{
		groups.JobScheduled, groups.JobWaiting, groups.JobRunning, groups.JobRetrying, groups.JobParked, groups.JobDone, groups.JobDead, groups.JobCancelled,
	}
	errJobState   = fmt.Errorf("%w: the state must be scheduled, waiting, running, retrying, parked, done, dead or cancelled", ErrSyntax)
	errJobsCursor = errors.New("ERR invalid cursor: pass 0, or a cursor that XQ.JOBS has returned for this state")
)

// jobsQuery holds the arguments of XQ.JOBS. A cursor is hexadecimal, so that cursors sort like their jobs, also across shards. It
// encodes a groups.JobPosition, or the due time and the name of a schedule.
type jobsQuery struct {
	state groups.JobState // JobUnknown selects the counts
	count int64
	after []byte // nil for the first page
}

func parseXQJobs(args [][]byte) (o jobsQuery, err error) {
	if len(args) == 3 {
		return o, nil
	}
	for _, state := range listedStates {
		if EqualFold(args[3], state.String()) {
			o.state = state
		}
	}
	if o.state == groups.JobUnknown {
		return o, Instead(errJobState, args[3])
	}
	r, paging := optionReader{args: args[4:]}, pageOptions{count: defaultJobs, cursor: []byte(LastJobsCursor)}
	for r.next() {
		paging.read(&r)
	}
	o.count = paging.count
	if err := r.err(); err != nil || string(paging.cursor) == LastJobsCursor {
		return o, err
	}
	o.after, err = hex.AppendDecode(nil, paging.cursor)
	if err != nil || len(o.after) < 8 || o.state != groups.JobScheduled && len(o.after) != binary.Size(groups.JobPosition{}) {
		return o, errJobsCursor
	}
	return o, nil
}

// JobsCount returns how many jobs a valid XQ.JOBS returns at most, or 0 if it returns the counts.
func JobsCount(args [][]byte) int {
	o, _ := parseXQJobs(args)
	return int(o.count)
}

func runXQJobs(c *Call, o jobsQuery) error {
	s, g, err := workQueueOf(c)
	switch {
	case err != nil:
		return err
	case g.InFlight() > 0 && mustStartAckWait(c):
		return ErrExpired
	}
	jobs := jobsOf(c, s, g, ackWaitBegan(c))
	if o.state == groups.JobUnknown {
		return appendJobCounts(c, s, jobs)
	}
	page := jobsPage{newPage(c, o.count), s, g}
	if o.state == groups.JobScheduled {
		page.addSchedules(o.after)
	} else {
		page.addJobs(jobs, o)
	}
	page.reply()
	return nil
}

func appendJobCounts(c *Call, s *keyspace.StreamValue, jobs groups.JobLister) error {
	if c.HoldsPartition() && jobs.CountCost() > MaxWalk/10 || lagNeedsView(c, s) { // each may need a lookup in the stream
		return ErrLong
	}
	c.Cost += jobs.CountCost()
	counts := jobs.Count()
	counts[groups.JobScheduled] = int64(s.NumScheduled())
	c.Out = wire.AppendMap(c.Out, c.Proto, len(listedStates))
	for _, state := range listedStates {
		if isUnrecorded(c, jobs.Group, state) {
			c.Out = wire.AppendNull(wire.AppendBulkString(c.Out, state.String()), c.Proto)
		} else {
			appendIntField(c, state.String(), counts[state])
		}
	}
	return nil
}

// isUnrecorded reports whether a state has no count. The level applies outside scripts too, because
// a node of 0.8.0 would add up the nulls of a topic's shards.
func isUnrecorded(c *Call, g *groups.Group, state groups.JobState) bool {
	finished := state == groups.JobDone || state == groups.JobDead || state == groups.JobCancelled
	return finished && g.Policy().History == 0 && c.Level >= feature.UnrecordedCounts
}

// jobsPage builds the list in a reply.
type jobsPage struct {
	page
	s *keyspace.StreamValue
	g *groups.Group
}

// add appends a job with the cursor p.last.
func (p *jobsPage) add(j *groups.Job, name jobName) {
	p.complete(appendJob(p.rows, p.c, p.g, j, jobRevision(p.g, j), name.fields()+1), name)
}

// complete ends the last job of rows with its name and its cursor.
func (p *jobsPage) complete(rows []byte, name jobName) {
	p.rows = wire.AppendBulkString(wire.AppendBulkString(name.appendTo(rows, p.c.Proto), "cursor"), p.last)
	p.n++
}

// nameOf returns the name of a job that has an entry. Lower levels report only those of scheduled jobs.
func (p *jobsPage) nameOf(j *groups.Job) jobName {
	if p.c.Level < feature.WholeWorkflows {
		return jobName{}
	}
	return nameOfJob(p.s, p.g, j)
}

func (p *jobsPage) scheduledName(name string) jobName {
	if p.c.Level < feature.WholeWorkflows {
		return jobName{name: name, known: true}
	}
	return describeName(p.s, p.g, name, &groups.Job{})
}

func (p *jobsPage) addJobs(jobs groups.JobLister, o jobsQuery) {
	var after groups.JobPosition
	_, _ = binary.Decode(o.after, binary.BigEndian, &after) // the first page has none
	jobs.Ascend(o.state, after, func(at groups.JobPosition, j groups.Job) bool {
		if !p.admits() {
			return false
		}
		p.last = fmt.Sprintf("%016x%016x%016x%016x", at[0], at[1], at[2], at[3])
		if j.State == o.state {
			p.add(&j, p.nameOf(&j))
		} else {
			p.skipped++
		}
		return true
	})
}

// addSchedules lists the jobs that wait for others last, as if they were due at the end of time.
func (p *jobsPage) addSchedules(after []byte) {
	s := p.s
	due, name := int64(math.MinInt64), ""
	if after != nil {
		due, name = int64(binary.BigEndian.Uint64(after)^1<<63), string(after[8:])+"\x00" // the smallest name after it
	}
	admits := func(due int64, name string) bool {
		if p.next != LastJobsCursor || !p.admits() {
			return false
		}
		p.last = fmt.Sprintf("%016x%x", uint64(due)^1<<63, name)
		return true
	}
	s.Scheduled().Ascend(due, name, func(e *scheduled.Entry) bool {
		if !admits(e.At, e.Name) {
			return false
		}
		p.add(&groups.Job{State: groups.JobScheduled, Due: e.At}, p.scheduledName(e.Name))
		return true
	})
	if due != math.MaxInt64 {
		name = ""
	}
	for j := range s.Workflows().Jobs(name) {
		if !admits(math.MaxInt64, j.Name) {
			return
		}
		name := p.scheduledName(j.Name)
		p.complete(appendWaiting(p.rows, p.c, s, p.g, j, waitingRevision(s, j), name.fields()+1), name)
	}
}
