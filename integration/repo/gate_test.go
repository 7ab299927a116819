package repo_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestWorkflowRunsEveryStepOfTheGate(t *testing.T) {
	t.Chdir(root)
	var jobs []string
	for _, row := range regexp.MustCompile(`(?m)^ {10}- ([a-z ]+)`).FindAllStringSubmatch(textOf(t, ".github/workflows/gate.yml"), -1) {
		jobs = append(jobs, strings.Fields(row[1])...)
	}
	steps := regexp.MustCompile(`(?m)^step_(\w+)\(\)`).FindAllStringSubmatch(textOf(t, ".ci/run"), -1)
	if len(steps) == 0 {
		t.Fatal(".ci/run has no steps")
	}
	for _, step := range steps {
		if name := step[1]; name != "install" && name != "bench" && !slices.Contains(jobs, name) {
			t.Errorf("no job of gate.yml runs the step %s", name)
		}
	}
}
