package commands

import (
	"cmp"
	"encoding/hex"
	"errors"
	"strings"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/internal/stepname"
	"github.com/millrace-io/millrace/resp/wire"
)

// XQ.WORKFLOW STEPS key workflow [FAILED] [COUNT n] [CURSOR c]: a page of the steps of a workflow.
var xqWorkflowSteps = Parsed(Command{
	Name: "steps", Syntax: "XQ.WORKFLOW STEPS key workflow [FAILED] [COUNT count] [CURSOR cursor]",
	Summary: "Returns the steps of a workflow, in byte order of their names.",
	Differences: "Returns the cursor of the next page, or `0` after the last, and the [steps](../build/workflows.md#fields-of-xqworkflow). " +
		"`FAILED` selects the dead and parked steps that can run again. `COUNT` and the size of a page are those of XQ.JOBS.",
	Since: "0.10.0", Group: "queue", Complexity: "O(M log N) with M being the number of steps returned.",
	Level: feature.WholeWorkflows,
	Arguments: []Argument{
		KeyArgument, workflowArgument, {Name: "failed", Type: "pure-token", Token: "FAILED", Optional: true}, CountArgument, cursorArgument,
	},
	Arity: -4, Flags: ReadOnly, Categories: CatRead | CatStream | CatSlow,
	Keys:  OneKey(2, "RO", "access"),
	Class: Read,
	Tips:  []string{"nondeterministic_output"},
}, func(args [][]byte) (pageQuery, error) { return parseWorkflowPage(args[4:], "failed") }, runXQWorkflowSteps, nil)

// XQ.WORKFLOW LIST key [BLOCKED] [COUNT n] [CURSOR c]: a page of the unfinished workflows of a stream.
var xqWorkflowList = Parsed(Command{
	Name: "list", Syntax: "XQ.WORKFLOW LIST key [BLOCKED] [COUNT count] [CURSOR cursor]",
	Summary: "Returns the workflows of a stream that have not ended: first the blocked ones, then the others, each by ID.",
	Differences: "Returns the cursor of the next page, or `0` after the last, and the workflows, with the fields of XQ.WORKFLOW INFO. " +
		"`BLOCKED` omits those that need no operator. `COUNT` and the size of a page are those of XQ.JOBS.",
	Since: "0.10.0", Group: "queue", Complexity: "O(M log N) with M being the number of workflows returned.",
	Level:     feature.WholeWorkflows,
	Arguments: []Argument{KeyArgument, {Name: "blocked", Type: "pure-token", Token: "BLOCKED", Optional: true}, CountArgument, cursorArgument},
	Arity:     -3, Flags: ReadOnly, Categories: CatRead | CatStream | CatSlow,
	Keys:  OneKey(2, "RO", "access"),
	Class: Read,
}, func(args [][]byte) (pageQuery, error) { return parseWorkflowPage(args[3:], "blocked") }, runXQWorkflowList, nil)

var errWorkflowCursor = errors.New("ERR invalid cursor: pass 0, or a cursor that this subcommand has returned")

// A cursor is the hexadecimal form of the last name of a page. In LIST, that is an ID with one of these prefixes.
const (
	blockedCursor = "b"
	ongoingCursor = "o"
)

type pageQuery struct {
	restricted bool // by FAILED or BLOCKED
	count      int64
	from       string // the lowest name that the page can have
}

func parseWorkflowPage(options [][]byte, restriction string) (o pageQuery, err error) {
	r := optionReader{args: options}
	paging := pageOptions{count: defaultJobs, cursor: []byte(LastJobsCursor)}
	for r.next() {
		if r.is(restriction) {
			o.restricted = true
		} else {
			paging.read(&r)
		}
	}
	o.count = paging.count
	if err := r.err(); err != nil || string(paging.cursor) == LastJobsCursor {
		return o, err
	}

	last, err := hex.DecodeString(string(paging.cursor))
	if err != nil || len(last) == 0 {
		return o, errWorkflowCursor
	}
	o.from = string(last) + "\x00"
	return o, nil
}

func runXQWorkflowList(c *Call, o pageQuery) error {
	if c.Level < feature.WholeWorkflows {
		return errNoWorkflowsYet
	}
	s, err := c.Stream(c.Args[2])
	if err != nil {
		return err
	}

	p := newPage(c, o.count)
	add := func(prefix string) {
		isPassed := o.from > prefix && !strings.HasPrefix(o.from, prefix)
		if s == nil || p.next != LastJobsCursor || isPassed {
			return
		}
		for f := range s.Workflows().Unfinished(prefix == blockedCursor, max(o.from, prefix)[len(prefix):]) {
			if !p.admits() {
				return
			}
			p.last = hex.EncodeToString([]byte(prefix + f.ID))
			p.rows = appendWorkflow(p.rows, c.Proto, s, f)
			p.n++
		}
	}
	add(blockedCursor)
	if !o.restricted {
		add(ongoingCursor)
	}
	p.reply()
	return nil
}

func runXQWorkflowSteps(c *Call, o pageQuery) error {
	s, err := c.Stream(c.Args[2])
	if err != nil {
		return err
	}
	f, err := workflowIn(c, s)
	if err != nil {
		return err
	}

	p := newPage(c, o.count)
	for d := range s.Workflows().Steps(f.ID, o.from) {
		if !p.admits() {
			break
		}
		p.last = hex.EncodeToString([]byte(d.Name))
		if o.restricted && d.State != workflow.Dead && d.State != workflow.Parked {
			p.skipped++
			continue
		}
		p.rows = appendStep(p.rows, c, s, d)
		p.n++
	}
	p.reply()
	return nil
}

// appendStep appends what the workflow and the group know about a step. It reads no entry.
func appendStep(b []byte, c *Call, s *keyspace.StreamValue, d *workflow.Dependency) []byte {
	w, began := s.Workflows(), ackWaitBegan(c)
	j := groups.Job{Attempts: -1}
	if g := s.Group([]byte(d.Group)); g != nil && !d.ID.IsZero() {
		j = jobsOf(c, s, g, began).Recorded(d.ID)
	}
	if j.State == groups.JobUnknown && (d.ID.IsZero() || d.State == workflow.Open) {
		j.Attempts = 0
	}
	var blocker string
	if waiting := w.Job(d.Name); waiting != nil {
		blocker, _ = w.BlockedBy(waiting)
	}
	name, _ := stepname.Parse(d.Name)
	added, finished := w.Times(d)

	m := mapReply{wire.AppendMap(b, c.Proto, 15), c.Proto}
	m.text("name", d.Name, true)
	m.text("type", name.Type, true)
	m.text("state", stepState(c, s, d, began), true)
	m.id("id", d.ID)
	m.count("always", Yes(d.Step.Always))
	m.number("attempts", j.Attempts, j.Attempts >= 0)
	m.time("added", added)
	m.time("released", w.ReleasedAt(d))
	m.time("started", j.Started)
	m.time("finished", cmp.Or(finished, j.Finished))
	m.text("error", j.Error, j.Error != "")
	m.optionalText("progress", j.Progress)
	m.id("dead-id", deadLetterOf(d))
	m.text("blocked-by", blocker, blocker != "")
	m.field("after", true)
	m.b = wire.AppendArray(m.b, len(d.Step.After))
	for _, on := range d.Step.After {
		m.b = wire.AppendBulkString(m.b, on)
	}
	c.Cost += len(d.Step.After)
	return m.b
}

// stepState is like dependencyState, but distinguishes two kinds of cancelled steps.
func stepState(c *Call, s *keyspace.StreamValue, d *workflow.Dependency, began int64) string {
	switch {
	case d.State == workflow.Stopping:
		return "cancelling"
	case d.Died():
		return groups.JobDead.String()
	}
	return dependencyState(c, s, d, began)
}
