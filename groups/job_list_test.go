package groups_test

import (
	"testing"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/streams"
)

// The jobs of each state follow those of all states before it, so a scan by ID would pass many others.
func TestListVisitsOnlyTheJobsOfItsState(t *testing.T) {
	const each, now = 300, 10_000
	s, g := streams.New(), groups.New(streams.ID{}, 0)
	g.SetPolicy(groups.Policy{AckWait: 1000, History: now})
	owner := g.CreateConsumer([]byte("c"), now)
	steps := []struct {
		state groups.JobState
		enter func(groups.Pending)
	}{
		{groups.JobDone, func(p groups.Pending) { g.Finish(p.ID, now, nil) }},
		{groups.JobDead, func(p groups.Pending) { g.FinishDead(p, now, p.ID) }},
		{groups.JobRetrying, func(p groups.Pending) { g.Put(p.Held(1, 2*now)) }},
		{groups.JobRetrying, func(p groups.Pending) { g.Put(p.Redelivered(owner, now-1000)) }},
		{groups.JobWaiting, func(p groups.Pending) { g.Put(p.Released(0)) }},
		{groups.JobParked, func(p groups.Pending) { g.Put(p.Park()) }},
		{groups.JobRunning, func(groups.Pending) {}},
	}
	var want groups.JobCounts
	for i := range uint64(each * (len(steps) + 1)) {
		p := groups.Pending{ID: streams.ID{Ms: i + 1}, Owner: owner, Time: now - 999, Count: 1}
		s.Append(p.ID, [][]byte{[]byte("f"), []byte("v")}, streams.Limits{MaxEntries: 100})
		if i/each == uint64(len(steps)) {
			want[groups.JobWaiting]++
			continue
		}
		g.Deliver(s, p.ID)
		g.Put(p)
		steps[i/each].enter(p)
		want[steps[i/each].state]++
	}
	l := groups.JobLister{Group: g, Stream: s, Now: now}
	var visited groups.JobCounts
	for state := range groups.JobState(len(want)) {
		var after groups.JobPosition
		for more := true; more; { // one job in each page
			more = false
			l.Ascend(state, after, func(at groups.JobPosition, j groups.Job) bool {
				if j.State != state {
					t.Errorf("the list of %v visits %+v", state, j)
				}
				visited[state]++
				after, more = at, true
				return false
			})
		}
	}
	if visited != want || l.Count() != want {
		t.Errorf("visited %v, counted %v, want %v", visited, l.Count(), want)
	}
}
