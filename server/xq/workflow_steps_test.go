package xq_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
)

func TestStepsAreSortedByDepthAndNumber(t *testing.T) {
	const added = "w/~" + "ba7816bf8f01cfea" // the SHA-256 of "abc"
	steps := xq.InRunOrder([]xqreply.Step{
		{Name: "w/a/0", After: []string{"abc", added + "/page/10", "outside"}, State: xqreply.JobBlocked},
		{Name: added + "/page/10", State: xqreply.JobDead},
		{Name: added + "/page/2", State: xqreply.JobDone},
		{Name: added + "/0", State: xqreply.JobWaiting}, // its type only looks like a hash
		{Name: "abc", State: xqreply.JobDone},
	})

	describe := func(steps []xq.Step) (all []string) {
		for _, s := range steps {
			all = append(all, fmt.Sprint(s.Depth, " ", s.Name, " ", s.AddedBy))
		}
		return all
	}
	want := []string{"0 abc ", "0 " + added + "/0 ", "1 " + added + "/page/2 abc", "1 " + added + "/page/10 abc", "2 w/a/0 "}
	if got := describe(steps); !slices.Equal(got, want) {
		t.Errorf("InRunOrder returns %q, want %q", got, want)
	}

	want = slices.Concat(want[3:], want[:3])
	if got := describe(xq.UrgentFirst(steps)); !slices.Equal(got, want) {
		t.Errorf("UrgentFirst returns %q, want %q", got, want)
	}
	if got, want := fmt.Sprint(xq.CountStates(steps)), "[1 dead 1 blocked 1 waiting 2 done]"; got != want {
		t.Errorf("CountStates returns %s, want %s", got, want)
	}
}

func TestTimesOfAStep(t *testing.T) {
	const now = 90
	for _, row := range []struct {
		state                       string
		released, started, finished int64
		waited, ran                 string
	}{
		{xqreply.JobScheduled, 0, 0, 0, "", ""},
		{xqreply.JobWaiting, 10, 0, 0, "80 ms", ""},
		{xqreply.JobRetrying, 10, 30, 0, "80 ms", ""},
		{xqreply.JobRunning, 10, 30, 0, "20 ms", "60 ms"},
		{xqreply.JobDone, 10, 10, 50, "< 1 ms", "40 ms"},
		{xqreply.JobDone, 10, 0, 50, "", ""},
		{xqreply.JobCancelled, 10, 0, 50, "40 ms", ""},
		{xqreply.JobParked, 10, 30, 0, "20 ms", ""},
	} {
		s := xq.Step{Step: xqreply.Step{State: row.state, Released: row.released, Started: row.started, Finished: row.finished, Attempts: new(int64)}}
		if waited, ran := s.Times(now); waited.String() != row.waited || ran.String() != row.ran {
			t.Errorf("%+v: got %q and %q", row, waited, ran)
		}
	}
}
