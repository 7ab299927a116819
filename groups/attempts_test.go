package groups_test

import (
	"slices"
	"testing"

	"github.com/millrace-io/millrace/groups"
)

// attemptsSample has a pending job and a finished one, which have each failed twice.
func attemptsSample() *groups.Group {
	g := groups.New(at(2), 2)
	g.SetPolicy(groups.Policy{AckWait: 1000, History: 60_000})
	ann := g.CreateConsumer([]byte("ann"), 0)
	for _, p := range []groups.Pending{{ID: at(1), Owner: ann, Time: 100, Count: 1}, {ID: at(2), Owner: ann, Time: 100, Count: 1}} {
		g.Put(p)
		groups.RecordAttempt(g, p, 200, "first")
		groups.RecordAttempt(g, p, 300, "second")
	}
	g.Finish(at(2), 400, nil)
	return g
}

func TestAttemptsSurviveASnapshotAndFollowAClockStep(t *testing.T) {
	original := attemptsSample()
	original.Clone().Shift(1)
	g, err := load(save(original))
	if err != nil {
		t.Fatal(err)
	}
	g.Shift(1000)
	want := []groups.Attempt{{Ended: 1200, Consumer: "ann", Error: "first"}, {Ended: 1300, Consumer: "ann", Error: "second"}}
	if got := groups.FailedAttempts(g, at(1)); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if err := g.Check(); err != nil {
		t.Error(err)
	}
}
