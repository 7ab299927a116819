package commands

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/internal/state/workflow"
)

// A released job has a field for each dependency. Its name is the dependency's, with one of these prefixes.
const (
	resultPrefix  = "after:"
	droppedPrefix = "dropped:"
	failedPrefix  = "failed:"
)

// These limits are part of the replicated behavior.
const (
	// maxCarriedResults limits the bytes of the results in a released job.
	maxCarriedResults = 1 << 20

	// An acknowledgment releases jobs itself if it has left only so many ready for each of its IDs, and
	// if they have at most so many dependencies, and bytes of fields and results.
	maxPromptJobs         = 4
	maxPromptDependencies = 16
	maxPromptBytes        = 4 << 10
)

// releaseNext adds the entry of the oldest job that is ready, and returns its fields. They are nil if the
// job must not run after all. cost counts the visited edges. The stream must report CanRelease.
func releaseNext(c *Call, key []byte, k *keyspace.Key, s *keyspace.StreamValue) (fields [][]byte, cost int) {
	w := s.WorkflowsForWrite()
	if w.NumUntracked() > 0 {
		trackOlderStep(c, s, w.NextReady())
	}

	j, after, cost := w.Release(hostOf(c, s))
	if j == nil {
		return nil, cost
	}
	e := scheduled.Entry{Name: j.Name, Fields: releasedFields(c, s, j, after)}
	id, _ := addID{}.next(s, c.Now) // CanRelease has checked it
	addOccurrence(c, key, k, s, &e, id)
	return e.Fields, cost
}

// releasePromptly saves the log entry of a maintenance step for the jobs that acknowledgments in g have made
// ready. It leaves a backlog of ready jobs, and large ones, to maintenance, which paces them.
func releasePromptly(c *Call, k *keyspace.Key, s *keyspace.StreamValue, g *groups.Group, acked int) {
	w := s.Workflows()
	if !w.HasReady() || w.NumReady() > maxPromptJobs*acked {
		return
	}
	if c.Level < feature.PromptRelease || !g.Policy().Queue() || maxBacklogOf(c) > 0 {
		return
	}
	for s.CanRelease() && isSmall(w, w.NextReady()) {
		releaseNext(c, c.Args[1], k, s)
	}
}

func isSmall(w *workflow.Graph, j *workflow.Job) bool {
	if len(j.After) > maxPromptDependencies {
		return false
	}
	bytes := bytesOf(j.Fields)
	for _, name := range j.After {
		bytes += int64(len(w.Dependency(workflow.Key{Name: name, Group: j.Group}).Result))
	}
	return bytes <= maxPromptBytes
}

// releasedFields returns the fields of a job, followed by the outcomes of its dependencies.
func releasedFields(c *Call, s *keyspace.StreamValue, j *workflow.Job, after []*workflow.Dependency) [][]byte {
	fields, remaining := slices.Grow(slices.Clip(j.Fields), 2*len(after)), maxCarriedResults
	for _, d := range after {
		prefix, value := resultPrefix, d.Result
		switch {
		case d.State != workflow.Done:
			prefix, value = failedPrefix, dependencyState(c, s, d, c.LeaderSince)
		case d.Dropped || len(d.Result) > remaining:
			prefix, value = droppedPrefix, ""
		default:
			remaining -= len(value)
		}
		fields = append(fields, []byte(prefix+d.Name), []byte(value))
	}
	return fields
}

// Like XADD, a release of many copies waits for tiered storage, but for at most maxReleaseWait. Only the
// leader decides that, by delaying the stream's next step.
const (
	minDelayedCopies = 1 << 20 // in bytes
	maxReleaseWait   = 1000    // in ms
)

// WatchPacking sets the function that reports whether tiered storage is behind, given the bytes of the
// partition's entries that are in memory. Only Maintenance calls it.
func (m *Machine) WatchPacking(isBehind func(recent int64) bool) { m.packingIsBehind = isBehind }

// awaitsPacking reports whether the next step of a stream must wait. s may be nil.
func (m *Machine) awaitsPacking(s *keyspace.StreamValue, now int64) bool {
	if s == nil || m.packingIsBehind == nil || !s.Workflows().HasReady() || s.Workflows().Copies() < minDelayedCopies {
		return false
	}
	if now-m.timers.copiedAt < maxReleaseWait && m.packingIsBehind(m.state.StreamSums().Recent) {
		return true
	}
	m.timers.copiedAt = now
	return false
}
