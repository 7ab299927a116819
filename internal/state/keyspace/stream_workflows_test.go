package keyspace_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/streams"
)

type fixedHost struct{}

func (fixedHost) Changed(string) {}

func (fixedHost) Cancellation(string) (now, until int64) { return 70, 9000 }

// goldenWorkflows has every kind of block, with a change and a review that are under way.
func goldenWorkflows() *keyspace.State {
	st := keyspace.New(1)
	w := st.DB(0).PutStream(b("jobs")).WorkflowsForWrite()
	on := func(name string, ms uint64, state workflow.State) workflow.Dependency {
		return workflow.Dependency{Key: workflow.Key{Name: name, Group: "g"}, ID: streams.ID{Ms: ms}, State: state}
	}
	done, dropped, dead, open := on("done", 1, workflow.Done), on("dropped", 2, workflow.Done), on("dead", 3, workflow.Dead), on("open", 4, workflow.Open)
	done.Result, dropped.Dropped, dead.Deleted = "42", true, true
	job := func(name string, always bool) workflow.Job {
		return workflow.Job{Name: name, Group: "g", Always: always, Fields: [][]byte{b("task"), b(name)}}
	}
	w.Add(job("sum", false), []workflow.Dependency{done, dropped, dead, open}, fixedHost{})
	w.Add(job("clean", true), []workflow.Dependency{on("sum", 0, workflow.Blocked), open}, fixedHost{})
	w.Add(job("forced", false), []workflow.Dependency{dead}, fixedHost{})
	w.Add(job("cancelled", false), nil, fixedHost{})
	w.Force("forced", fixedHost{})
	w.Cancel("cancelled", fixedHost{})
	w.SetGroupDeleted("g", streams.ID{Ms: 4})
	open.State = workflow.Parked
	w.Update(open)
	w.Propagate(1, fixedHost{})
	w.Review(streams.MinID, streams.MaxID, 1, func(*workflow.Dependency) {})
	st.End(0)
	return st
}

func TestGoldenDumpWithWorkflows(t *testing.T) {
	compareDump(t, "testdata/dump-workflows.golden", goldenWorkflows(), 9)
}

// goldenSteps has a workflow in each phase, a held job, and a history that has dropped a result.
func goldenSteps() *keyspace.State {
	st := keyspace.New(1)
	st.SetEntry(feature.WholeWorkflows, 1000)
	s := st.DB(0).PutStream(b("jobs"))
	g := groups.New(streams.MinID, 0)
	g.SetPolicy(groups.Policy{AckWait: 1000, History: 9000, HistoryBytes: 1024})
	s.CreateGroup(b("h"), g)
	for ms := range uint64(2) {
		g.Put(groups.Pending{ID: streams.ID{Ms: ms + 1}})
		g.Finish(streams.ID{Ms: ms + 1}, 1000, b(strings.Repeat("r", 400)))
	}

	w := s.WorkflowsForWrite()
	track := func(name string, ms uint64, state workflow.State) {
		d := workflow.Dependency{Key: workflow.Key{Name: name, Group: "g"}, ID: streams.ID{Ms: ms}, State: state}
		w.Track(d, workflow.Step{After: []string{"earlier"}, DeadID: streams.ID{Ms: 9}})
	}
	track("done/a/0", 1, workflow.Done)
	track("forgotten/a/0", 2, workflow.Done)
	track("blocked/a/0", 3, workflow.Dead)
	track("cancelled/a/0", 4, workflow.Dead)
	track("cancelled/a/1", 5, workflow.Stopping)
	cleanup := workflow.Job{Name: "cancelled/z/0", Group: "g", Always: true, Fields: [][]byte{b("type"), b("z")}}
	w.TrackJob(&cleanup)
	w.Add(cleanup, nil, fixedHost{})

	w.ForgetFlow("forgotten", 0)
	w.CancelFlow("cancelled")
	w.Release(fixedHost{})
	w.Sweep(1, fixedHost{}, nil)
	st.End(0)
	return st
}

func TestGoldenDumpWithSteps(t *testing.T) {
	compareDump(t, "testdata/dump-steps.golden", goldenSteps(), 10)
}
