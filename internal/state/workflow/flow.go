package workflow

import (
	"cmp"
	"iter"
	"math"
	"strings"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/internal/stepname"
)

// Flow summarizes the steps of one workflow. It exists as long as it has any.
type Flow struct {
	ID    string
	Group string // of its first step; that group's history determines how long it is remembered
	// The times are in Unix ms, and 0 if they do not apply. In the graph they are less Graph.offset.
	Created, Finished, Cancelled int64

	counts  [states]int32 // the steps, by State
	died    int32         // the cancelled steps that were dead
	awaited int32         // the steps for which jobs wait
	bytes   int64

	cancelled  bool
	forgetting bool
	settling   bool // set only in a copy: a change of a step has yet to reach its dependents
	sweep
}

// FlowState is the state of a workflow.
type FlowState uint8

// The states of a workflow.
const (
	FlowRunning    FlowState = iota
	FlowCancelling           // it is cancelled, but steps still stop or clean up
	FlowBlocked              // it cannot continue without an operator
	FlowDone                 // it has ended, and each step has succeeded
	FlowIncomplete           // it has ended otherwise, but was not cancelled as a whole
	FlowCancelled            // it has ended after its cancellation
)

// String returns the name of the state in replies.
func (s FlowState) String() string {
	return [...]string{"running", "cancelling", "blocked", "done", "incomplete", "cancelled"}[s]
}

// Ongoing reports whether the state will change without an operator.
func (s FlowState) Ongoing() bool { return s == FlowRunning || s == FlowCancelling }

// Counts divides the steps of a workflow.
type Counts struct {
	Active                                          int // they will change without an operator
	Blocked, Parked, Dead, Done, Cancelled, Missing int
}

// Counts returns the number of steps in each state. A dead step counts as such even if it was cancelled.
func (f *Flow) Counts() Counts {
	n := &f.counts
	return Counts{
		Active: int(n[Open] + n[Stopping]), Blocked: int(n[Blocked]), Parked: int(n[Parked]), Dead: int(n[Dead] + f.died),
		Done: int(n[Done]), Cancelled: int(n[Cancelled] - f.died), Missing: int(n[Missing]),
	}
}

// Len returns the number of steps.
func (f *Flow) Len() (n int) {
	for _, count := range f.counts {
		n += int(count)
	}
	return n
}

// Ended reports whether no step is unfinished.
func (f *Flow) Ended() bool {
	return int(f.counts[Done]+f.counts[Cancelled]+f.counts[Missing]) == f.Len()
}

// Awaited reports whether any job waits for a step.
func (f *Flow) Awaited() bool { return f.awaited > 0 }

// State returns the state of the workflow.
func (f *Flow) State() FlowState {
	switch ended := f.Ended(); {
	case ended && f.cancelled:
		return FlowCancelled
	case ended && int(f.counts[Done]) == f.Len():
		return FlowDone
	case ended:
		return FlowIncomplete
	case f.counts[Open]+f.counts[Stopping] == 0 && !f.sweeping && !f.settling:
		return FlowBlocked
	case f.cancelled:
		return FlowCancelling
	}
	return FlowRunning
}

// count adds a step to the counters, or with n = -1 removes it.
func (f *Flow) count(d *Dependency, n int32) {
	if d == nil || d.Step == nil {
		return
	}
	f.counts[d.State] += n
	f.died += n * int32(one(d.Step.died))
	f.awaited += n * int32(one(d.edges > 0))
	f.bytes += int64(n) * (d.size() - int64(len(d.Result)))
}

// phase is the first key of Graph.phases.
type phase uint8

const (
	phaseBlocked phase = iota
	phaseOngoing
	phaseEnded
	phaseForgetting
)

// phased is an item of Graph.phases. Only an ended workflow has a group and a time in it.
type phased struct {
	phase    phase
	group    string
	finished int64
	id       string
}

func (p phased) less(other phased) bool {
	switch {
	case p.phase != other.phase:
		return p.phase < other.phase
	case p.group != other.group:
		return p.group < other.group
	case p.finished != other.finished:
		return p.finished < other.finished
	}
	return p.id < other.id
}

func (f *Flow) phased() phased {
	switch state := f.State(); {
	case f.forgetting:
		return phased{phase: phaseForgetting, id: f.ID}
	case state == FlowBlocked:
		return phased{phase: phaseBlocked, id: f.ID}
	case state.Ongoing():
		return phased{phase: phaseOngoing, id: f.ID}
	}
	return phased{phaseEnded, f.Group, f.Finished, f.ID}
}

// HasFlows reports whether the graph has a workflow.
func (w *Graph) HasFlows() bool { return w != nil && trees.OfMap(&w.flows).Len() > 0 }

// BlockedFlows returns the number of workflows that cannot continue without an operator.
func (w *Graph) BlockedFlows() int {
	if w == nil {
		return 0
	}
	return w.blockedFlows
}

func (w *Graph) flow(id string) (f *Flow) {
	if w != nil {
		f, _ = trees.OfMap(&w.flows).Get(id)
	}
	return f
}

// Flow returns a copy of a workflow, or nil if it is unknown or being forgotten.
func (w *Graph) Flow(id string) *Flow {
	stored := w.flow(id)
	if stored == nil || stored.forgetting {
		return nil
	}

	f := *stored
	f.settling = stored.State() == FlowBlocked && w.hasQueuedStep(id)
	f.Created += w.offset
	f.Finished = int64(one(f.Ended())) * (f.Finished + w.offset)
	f.Cancelled = int64(one(f.cancelled)) * (f.Cancelled + w.offset)
	return &f
}

// hasQueuedStep reports whether Propagate has work for a step of a workflow, whose dependents may then no longer be blocked.
func (w *Graph) hasQueuedStep(id string) (found bool) {
	trees.Of(w.queued).Ascend(edge{on: Key{Name: id + "/"}}, func(e edge) bool {
		found = stepname.WorkflowOf(e.on.Name) == id
		return !found && strings.HasPrefix(e.on.Name, id+"/")
	})
	return found
}

// dequeue ends the propagation of a dependency's change.
func (w *Graph) dequeue(k Key) {
	if _, ok := trees.Of(w.queued).Delete(edge{on: k}); !ok {
		return
	}
	if f := w.flow(stepname.WorkflowOf(k.Name)); f != nil && f.State() == FlowBlocked {
		w.changedFlows = append(w.changedFlows, f.ID)
	}
}

// Unfinished yields copies of the workflows that are blocked, or of those that are ongoing, in byte order from an ID.
func (w *Graph) Unfinished(blocked bool, from string) iter.Seq[*Flow] {
	first := phased{phase: phaseOngoing, id: from}
	if blocked {
		first.phase = phaseBlocked
	}
	return func(yield func(*Flow) bool) {
		if w != nil {
			trees.Of(w.phases).Ascend(first, func(p phased) bool { return p.phase == first.phase && yield(w.Flow(p.id)) })
		}
	}
}

// countStep updates the workflow of a dependency that is replaced. Either argument may be nil.
func (w *Graph) countStep(old, d *Dependency) {
	var change Flow
	change.count(old, -1)
	change.count(d, 1)
	if change == (Flow{}) {
		return
	}
	w.editFlow(stepname.WorkflowOf(cmp.Or(old, d).Name), func(f *Flow) {
		f.count(old, -1)
		f.count(d, 1)
	})
}

// editFlow replaces a workflow with a changed copy, or removes it with its last step.
func (w *Graph) editFlow(id string, edit func(*Flow)) {
	old := w.flow(id)
	f := *old
	edit(&f)
	f.resumeHeld()
	switch {
	case !f.Ended():
		f.Finished = 0
	case !old.Ended() || old.Len() == 0:
		f.Finished = w.clock()
	}

	if f.State() != old.State() || f.forgetting != old.forgetting {
		w.changedFlows = append(w.changedFlows, id)
	}
	if f.Len() == 0 {
		w.replaceFlow(old, nil)
	} else {
		w.replaceFlow(old, &f)
	}
}

// replaceFlow updates the trees. Either argument may be nil.
func (w *Graph) replaceFlow(old, f *Flow) {
	moves := old == nil || f == nil || old.phased() != f.phased()
	if old != nil {
		w.countFlow(old, -1)
		if moves {
			trees.Of(w.phases).Delete(old.phased())
		}
		if old.sweeping {
			trees.OfMap(&w.sweeps).Delete(old.ID)
		}
	}
	if f == nil {
		trees.OfMap(&w.flows).Delete(old.ID)
		return
	}

	trees.OfMap(&w.flows).Set(f.ID, f)
	w.countFlow(f, 1)
	if moves {
		trees.Of(w.phases).Set(f.phased())
	}
	if f.sweeping {
		trees.OfMap(&w.sweeps).Set(f.ID, struct{}{})
	}
}

// countFlow adds a workflow to the totals, or with n = -1 removes it.
func (w *Graph) countFlow(f *Flow, n int64) {
	w.bytes += n * flowOverhead
	w.blockedFlows += int(n) * one(f.phased().phase == phaseBlocked)
	if f.forgetting || !f.Ended() || f.Len() == 0 {
		return
	}

	ended := w.Ended(f.Group)
	ended.Flows += int(n)
	ended.Bytes += n * (flowOverhead + f.bytes)
	if ended.Flows == 0 {
		trees.OfMap(&w.ended).Delete(f.Group)
	} else {
		trees.OfMap(&w.ended).Set(f.Group, ended)
	}
}

// TakeChangedFlows returns the IDs of the workflows that may have a new state since its last call.
func (w *Graph) TakeChangedFlows() []string {
	changed := w.changedFlows
	w.changedFlows = nil
	return changed
}

// EndedStats summarizes the workflows of a group that have ended, and are still remembered.
type EndedStats struct {
	Flows int
	Bytes int64
}

// Ended returns the statistics of a group.
func (w *Graph) Ended(group string) (stats EndedStats) {
	if w != nil {
		stats, _ = trees.OfMap(&w.ended).Get(group)
	}
	return stats
}

// HasEnded reports whether any workflow has ended, and is still remembered.
func (w *Graph) HasEnded() bool { return w != nil && trees.OfMap(&w.ended).Len() > 0 }

// EndedGroups returns the groups that have ended workflows.
func (w *Graph) EndedGroups() []string { return trees.OfMap(&w.ended).Keys() }

// FirstEnded returns a copy of the group's workflow that has ended first, or nil.
func (w *Graph) FirstEnded(group string) *Flow {
	first, ok := seek(w.phases, phased{phase: phaseEnded, group: group, finished: math.MinInt64})
	if !ok || first.phase != phaseEnded || first.group != group {
		return nil
	}
	return w.Flow(first.id)
}

// ForgetFlow hides a workflow that has ended, and removes up to limit of its steps. It returns their
// number. ContinueForgetting removes the others.
func (w *Graph) ForgetFlow(id string, limit int) (removed int) {
	w.editFlow(id, func(f *Flow) { f.forgetting, f.sweep = true, sweep{} })
	return w.removeSteps(id, limit)
}

// IsForgetting reports whether steps of a forgotten workflow remain.
func (w *Graph) IsForgetting(id string) bool {
	f := w.flow(id)
	return f != nil && f.forgetting
}

// HasForgetting reports whether ContinueForgetting has work.
func (w *Graph) HasForgetting() bool {
	if !w.HasFlows() {
		return false
	}
	last, _ := trees.Of(w.phases).Max()
	return last.phase == phaseForgetting
}

// ContinueForgetting removes up to limit steps of forgotten workflows, and returns their number.
func (w *Graph) ContinueForgetting(limit int) (removed int) {
	for removed < limit && w.HasForgetting() {
		last, _ := trees.Of(w.phases).Max()
		removed += w.removeSteps(last.id, limit-removed)
	}
	return removed
}

func (w *Graph) removeSteps(id string, limit int) (removed int) {
	for ; removed < limit && w.flow(id) != nil; removed++ {
		first, _ := seek(w.steps, member{workflow: id})
		w.untrack(w.Step(first.name))
	}
	return removed
}
