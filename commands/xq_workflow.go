package commands

import (
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/internal/stepname"
	"github.com/millrace-io/millrace/resp/wire"
)

// XQ.WORKFLOW inspects, cancels and forgets workflows.
var xqWorkflow = Command{
	Name: "xq.workflow", Syntax: "XQ.WORKFLOW",
	Summary: "A container for the commands of workflows.",
	Since:   "0.10.0", Group: "queue", Complexity: "Depends on subcommand.",
	Arity: -2, Categories: CatSlow,
	Sub: []*Command{&xqWorkflowInfo, &xqWorkflowSteps, &xqWorkflowList, &xqWorkflowCancel, &xqWorkflowForget, &xqWorkflowHelp},
}

var xqWorkflowHelp = Command{
	Name: "help", Syntax: "XQ.WORKFLOW HELP",
	Summary: "Returns helpful text about the different subcommands.",
	Since:   "0.10.0", Group: "queue", Complexity: "O(1)",
	Arity: 2, Flags: Loading | Stale, Categories: CatStream | CatSlow,
	Class: Own,
	Serve: func(c *ServeCall) error { c.Out = AppendHelp(c.Out, "XQ.WORKFLOW", xqWorkflowHelpLines); return nil },
}

var xqWorkflowHelpLines = []string{
	"CANCEL <key> <workflow>",
	"    Cancel the unfinished steps, except those that always run.",
	"FORGET <key> <workflow>",
	"    Forget a workflow that has ended, so that its ID can be used again.",
	"INFO <key> <workflow> [BLOCK <milliseconds>]",
	"    Show the state of a workflow, or wait until it has ended or is blocked.",
	"LIST <key> [BLOCKED] [COUNT <count>] [CURSOR <cursor>]",
	"    Show the unfinished workflows.",
	"STEPS <key> <workflow> [FAILED] [COUNT <count>] [CURSOR <cursor>]",
	"    Show the steps of a workflow.",
}

// errNoWorkflowsYet is for reads, which the feature level does not stop. They would report every workflow as unknown.
var errNoWorkflowsYet = errors.New("ERR XQ.WORKFLOW is not available yet: it needs feature level 10, which millrace cluster upgrade enables")

var workflowArgument = Argument{Name: "workflow", Type: "string"}

// XQ.WORKFLOW CANCEL key workflow: cancels the unfinished steps of a workflow.
var xqWorkflowCancel = Command{
	Name: "cancel", Syntax: "XQ.WORKFLOW CANCEL key workflow",
	Summary: "Cancels a workflow. Returns 1, or 0 if it has already ended.",
	Differences: "The steps are cancelled in the background, and their entries are deleted, so it needs permission for XDEL. See " +
		"[Cancel a workflow](../build/workflows.md#cancel-a-workflow).",
	Since: "0.10.0", Group: "queue", Complexity: "O(log N) with N being the number of workflows.",
	Level:     feature.WholeWorkflows,
	Arguments: []Argument{KeyArgument, workflowArgument},
	Arity:     4, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:    OneKey(2, "RW", "delete"),
	implies: "xdel",
	Class:   Log,
	Run:     runXQWorkflowCancel,
}

func runXQWorkflowCancel(c *Call) error {
	k, s, f, err := workflowToChange(c)
	if err != nil {
		return err
	}
	if !f.Ended() {
		s.WorkflowsForWrite().CancelFlow(f.ID)
		c.DB.Touch(k)
	}
	c.Out = wire.AppendInt(c.Out, int64(Yes(!f.Ended())))
	return nil
}

// XQ.WORKFLOW FORGET key workflow: frees the ID of a workflow that has ended.
var xqWorkflowForget = Command{
	Name: "forget", Syntax: "XQ.WORKFLOW FORGET key workflow",
	Summary: "Forgets a workflow that has ended, so that its ID can be used again.",
	Differences: "A workflow with more than 1,000 steps is removed in the background. Until then, adding a step to it fails with `TRYAGAIN`. " +
		"See [History](../build/workflows.md#history).",
	Since: "0.10.0", Group: "queue", Complexity: "O(M log N) with M being the number of steps, at most 1,000.",
	Level:     feature.WholeWorkflows,
	Arguments: []Argument{KeyArgument, workflowArgument},
	Arity:     4, Flags: Write, Categories: CatWrite | CatStream | CatSlow,
	Keys:  OneKey(2, "RW", "delete"),
	Class: Log,
	Run:   runXQWorkflowForget,
}

// forgottenAtOnce is how many steps FORGET removes itself. It is part of the replicated behavior.
const forgottenAtOnce = 1000

func runXQWorkflowForget(c *Call) error {
	k, s, f, err := workflowToChange(c)
	switch {
	case err != nil:
		return err
	case !f.Ended():
		return fmt.Errorf("ERR workflow '%s' has not ended: wait for it, or cancel it", Quoted(c.Args[3]))
	case f.Awaited():
		return fmt.Errorf("ERR other jobs still wait for the steps of workflow '%s': wait for those jobs, or cancel them", Quoted(c.Args[3]))
	}

	c.Cost += s.WorkflowsForWrite().ForgetFlow(f.ID, forgottenAtOnce)
	c.DB.Touch(k)
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// workflowToChange looks up the key and the workflow of a logged subcommand.
func workflowToChange(c *Call) (*keyspace.Key, *keyspace.StreamValue, *workflow.Flow, error) {
	k, s, err := c.StreamForWrite(c.Args[2])
	if err != nil {
		return nil, nil, nil, err
	}
	if s != nil {
		adoptWorkflow(c, s, string(c.Args[3]))
	}
	f, err := workflowIn(c, s)
	return k, s, f, err
}

// workflowIn returns the workflow that a subcommand names. s may be nil.
func workflowIn(c *Call, s *keyspace.StreamValue) (f *workflow.Flow, err error) {
	if c.Level < feature.WholeWorkflows {
		return nil, errNoWorkflowsYet
	}
	if s != nil {
		f = s.Workflows().Flow(string(c.Args[3]))
	}
	if f != nil {
		return f, nil
	}

	var hint string
	if id := string(c.Args[3]); s != nil && s.Workflows().Step(id) != nil {
		hint = ": it is a step of workflow '" + Quoted([]byte(stepname.WorkflowOf(id))) + "'"
	}
	return nil, fmt.Errorf("NOWORKFLOW no workflow '%s' in the stream '%s'%s", Quoted(c.Args[3]), Quoted(c.Args[2]), hint)
}
