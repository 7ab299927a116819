package plan_test

import "testing"

func TestWorkflowIsCanceledAndThenForgotten(t *testing.T) {
	n := start(t)
	n.must("XQ.SCHEDULE s gate IN 3600000 * f v")
	n.must("XQ.SCHEDULE s w/a/0 AFTER g 1 gate * type a")
	n.must("XQ.SCHEDULE s w/b/0 AFTER g 1 w/a/0 * type b")
	if _, err := n.ForgetWorkflow("s", "w"); err == nil {
		t.Error("planned to forget a running workflow")
	}

	cancel := n.planned(n.CancelWorkflow("s", "w"))
	n.says(cancel, "cancels up to 2 unfinished steps", true)
	n.says(cancel, "redrive", false)
	n.run(cancel)
	if again := n.planned(n.CancelWorkflow("s", "w")); again.String() != "" || again.Commands != nil {
		t.Errorf("a second cancellation %q, with %q", again, again.Commands)
	}

	n.must("XQ.WORKFLOW INFO s w BLOCK 60000")
	forget := n.planned(n.ForgetWorkflow("s", "w"))
	n.says(forget, "run every step again", true)
	n.agrees("forget", forget.Entries, 2)
	n.run(forget)
	if _, err := n.CancelWorkflow("s", "w"); err == nil {
		t.Error("planned to cancel a forgotten workflow")
	}
}
