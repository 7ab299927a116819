package commands

import (
	"fmt"
	"time"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/resp/wire"
)

// XQ.WORKFLOW INFO key workflow [BLOCK milliseconds]: the state of a workflow.
var xqWorkflowInfo = Parsed(Command{
	Name: "info", Syntax: "XQ.WORKFLOW INFO key workflow [BLOCK milliseconds]",
	Summary: "Returns the state of a workflow, and the number of its steps in each state.",
	Differences: "Returns a map with [these fields](../build/workflows.md#fields-of-xqworkflow). `BLOCK` waits until the workflow has ended or is " +
		"blocked. At the timeout (0 for none), and in MULTI and scripts, it returns the current state.",
	Since: "0.10.0", Group: "queue", Complexity: "O(log N) with N being the number of workflows.",
	Level:     feature.WholeWorkflows,
	Arguments: []Argument{KeyArgument, workflowArgument, {Name: "milliseconds", Type: "integer", Token: "BLOCK", Optional: true}},
	Arity:     -4, Flags: ReadOnly | Blocking, Categories: CatRead | CatStream | CatSlow | CatBlocking,
	Keys:     OneKey(2, "RO", "access"),
	Class:    Read,
	MayBlock: blocksForWorkflow,
}, parseXQWorkflowInfo, runXQWorkflowInfo, nil)

func blocksForWorkflow(args [][]byte) bool { return len(args) == 6 && EqualFold(args[4], "block") }

func parseXQWorkflowInfo(args [][]byte) (timeout time.Duration, err error) {
	switch {
	case blocksForWorkflow(args):
		return ParseTimeout(args[5], maxTimeout)
	case len(args) > 4:
		return 0, fmt.Errorf("%w: only BLOCK milliseconds can follow the workflow", ErrSyntax)
	}
	return 0, nil
}

func runXQWorkflowInfo(c *Call, timeout time.Duration) error {
	c.skipsExpired = c.skipsExpired || c.Woken // a waiter cannot log the expiry
	s, err := c.Stream(c.Args[2])
	if err != nil {
		return err
	}
	f, err := workflowIn(c, s)
	if err != nil {
		return err
	}
	if !blocksForWorkflow(c.Args) || c.InExec || !f.State().Ongoing() {
		c.Out = appendWorkflow(c.Out, c.Proto, s, f)
		return nil
	}

	if c.State != nil {
		c.State.ReportJobs()
	}
	c.Wait = &blocking.Wait{
		Keys: []blocking.Key{{DB: c.DBIndex, Name: string(c.Args[2])}}, Group: f.Group, Timeout: timeout,
		Job: &blocking.JobWait{ID: keyspace.IDOfName(f.ID), Final: c.Args[:4]},
	}
	return nil
}

func appendWorkflow(b []byte, proto wire.Proto, s *keyspace.StreamValue, f *workflow.Flow) []byte {
	var deadLetters string
	if g := s.Group([]byte(f.Group)); g != nil {
		deadLetters = g.Policy().DeadLetters
	}

	m := mapReply{wire.AppendMap(b, proto, 9), proto}
	m.text("id", f.ID, true)
	m.text("group", f.Group, true)
	m.text("state", f.State().String(), true)
	m.time("created", f.Created)
	m.time("finished", f.Finished)
	m.time("cancelled", f.Cancelled)
	m.text("dead-letter-queue", deadLetters, deadLetters != "")
	m.count("steps", f.Len())

	n := f.Counts()
	m.field("counts", true)
	m.b = wire.AppendMap(m.b, proto, 7)
	m.count("active", n.Active)
	m.count("blocked", n.Blocked)
	m.count("parked", n.Parked)
	m.count("dead", n.Dead)
	m.count("done", n.Done)
	m.count("cancelled", n.Cancelled)
	m.count("unknown", n.Missing)
	return m.b
}
