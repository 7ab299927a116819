package xq

import (
	"cmp"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stepname"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// This file orders and counts the steps of a workflow, for the command line and the console.

// Step is a step with its place in the workflow.
type Step struct {
	xqreply.Step
	// AddedBy is the name of the step whose handler has added this one, or "".
	AddedBy string
	// Depth is 0 for a step that follows no other, and otherwise exceeds that of AddedBy and of
	// each dependency.
	Depth int
}

// InRunOrder sorts the steps of a workflow by depth, and then by name, with /2 before /10. It
// ignores references to jobs that are not among them.
func InRunOrder(from []xqreply.Step) []Step {
	steps := make([]Step, len(from))
	byName := make(map[string]*Step, len(from))
	byHash := make(map[string]string, len(from))
	for i, s := range from {
		steps[i].Step = s
		byName[s.Name] = &steps[i]
		byHash[stepname.Hash(s.Name)] = s.Name
	}

	for i := range steps {
		name, _ := stepname.Parse(steps[i].Name)
		steps[i].AddedBy = byHash[name.Parent]
	}
	setDepths(byName)

	slices.SortFunc(steps, func(a, b Step) int {
		return cmp.Or(cmp.Compare(a.Depth, b.Depth), compareNames(a.Name, b.Name))
	})
	return steps
}

func setDepths(byName map[string]*Step) {
	visited := make(map[*Step]bool, len(byName))
	var visit func(s *Step)
	follow := func(s *Step, name string) {
		if earlier := byName[name]; earlier != nil {
			visit(earlier)
			s.Depth = max(s.Depth, earlier.Depth+1)
		}
	}

	visit = func(s *Step) {
		if visited[s] { // this also ends a cycle, which a client can construct with a hash
			return
		}
		visited[s] = true
		follow(s, s.AddedBy)
		for _, name := range s.After {
			follow(s, name)
		}
	}

	for _, s := range byName {
		visit(s)
	}
}

// compareNames compares the numbers at the end of two names by their values.
func compareNames(a, b string) int {
	startA := a[:strings.LastIndexByte(a, '/')+1]
	startB := b[:strings.LastIndexByte(b, '/')+1]
	return cmp.Or(cmp.Compare(startA, startB), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

// UrgentFirst returns a copy of some steps in the order for a list that may be cut: the failed,
// blocked and started ones by their state, and then the rest in their given order.
func UrgentFirst(steps []Step) []Step {
	quiet := Rank(xqreply.JobWaiting)
	return slices.SortedStableFunc(slices.Values(steps), func(a, b Step) int {
		return cmp.Compare(min(Rank(a.State), quiet), min(Rank(b.State), quiet))
	})
}

// StateCount is the number of steps in a state.
type StateCount struct {
	State string
	Steps int
}

func (c StateCount) String() string { return display.Number(int64(c.Steps)) + " " + c.State }

// stepStates lists the states of steps, the most urgent one first.
var stepStates = []string{
	xqreply.JobDead, xqreply.JobParked, xqreply.JobUnknown, xqreply.JobBlocked,
	xqreply.StepCancelling, xqreply.JobRetrying, xqreply.JobRunning,
	xqreply.JobWaiting, xqreply.JobScheduled, xqreply.JobCancelled, xqreply.JobDone,
}

// Rank is lower for a state that deserves more attention.
func Rank(state string) int { return slices.Index(stepStates, state) }

// CountStates counts steps by state, the most urgent state first and done last.
func CountStates(steps []Step) (counts []StateCount) {
	byState := map[string]int{}
	for _, s := range steps {
		byState[s.State]++
	}

	for state, n := range byState {
		counts = append(counts, StateCount{state, n})
	}
	slices.SortFunc(counts, func(a, b StateCount) int { return cmp.Compare(Rank(a.State), Rank(b.State)) })
	return counts
}

// ByType divides steps by their type, in the order in which the types first occur.
func ByType(steps []Step) (types [][]Step) {
	index := map[string]int{}
	for _, s := range steps {
		i, seen := index[s.Type]
		if !seen {
			i = len(types)
			index[s.Type] = i
			types = append(types, nil)
		}
		types[i] = append(types[i], s)
	}
	return types
}

// CountsOf returns the counts of a workflow that are not 0, in the order of CountStates.
func CountsOf(w xqreply.Workflow) []StateCount {
	n := w.Counts
	counts := []StateCount{
		{xqreply.JobDead, int(n.Dead)}, {xqreply.JobParked, int(n.Parked)}, {xqreply.JobUnknown, int(n.Unknown)},
		{xqreply.JobBlocked, int(n.Blocked)}, {"active", int(n.Active)},
		{xqreply.JobCancelled, int(n.Cancelled)}, {xqreply.JobDone, int(n.Done)},
	}
	return slices.DeleteFunc(counts, func(c StateCount) bool { return c.Steps == 0 })
}
