package groups_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/streams"
)

type finishedJob struct {
	id     streams.ID
	at     int64
	result []byte
}

// naiveHistory is a list of finished jobs.
type naiveHistory []finishedJob

func (h naiveHistory) bytes() (n int64) {
	for _, j := range h {
		n += 32
		if j.result != nil {
			n += 160 + int64(len(j.result))
		}
	}
	return n
}

func (h naiveHistory) limited(p groups.Policy, now int64) naiveHistory {
	h = slices.SortedFunc(slices.Values(h), func(a, b finishedJob) int { return cmp.Or(cmp.Compare(a.at, b.at), a.id.Compare(b.id)) })
	for len(h) > 0 && (h.bytes() > p.HistoryBytes || h[0].at+p.History <= now) {
		h = h[1:]
	}
	return h
}

func (h naiveHistory) compare(t *rapid.T, g *groups.Group, now int64) {
	if got := g.History(); got.Jobs != len(h) || got.Bytes != h.bytes() || g.Check() != nil {
		t.Fatalf("%+v, want %d jobs of %d bytes; %v", got, len(h), h.bytes(), g.Check())
	}
	for _, want := range h {
		got := groups.JobLister{Group: g, Stream: streams.New(), Now: now}.Job(want.id)
		sameResult := got.Result == nil && want.result == nil || got.Result != nil && want.result != nil && *got.Result == string(want.result)
		if got.State != groups.JobDone || got.Finished != want.at || !sameResult {
			t.Fatalf("%+v, want %+v", got, want)
		}
	}
}

func reloaded(t *rapid.T, g *groups.Group) *groups.Group {
	to, err := groups.NewFromHeader(g.AppendHeader(nil))
	if err == nil {
		err = cmp.Or(g.ForEachBlock(to.AddBlock), to.Complete())
	}
	if err != nil {
		t.Fatal(err)
	}
	return to
}

func TestHistoryMatchesAList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g, now := groups.New(streams.MinID, 0), int64(1e9)
		policy := groups.Policy{AckWait: 100, History: 5000, HistoryBytes: 4000}
		g.SetPolicy(policy)
		var model naiveHistory
		checkClone := func() {}
		t.Repeat(map[string]func(*rapid.T){
			"finish": func(t *rapid.T) {
				for _, ms := range rapid.SliceOf(rapid.Uint64Range(1, 300)).Draw(t, "IDs") {
					j := finishedJob{streams.ID{Ms: ms}, now, rapid.SampledFrom([][]byte{nil, {}, []byte(strings.Repeat("r", 500))}).Draw(t, "result")}
					g.Put(groups.Pending{ID: j.id})
					g.Finish(j.id, now, j.result)
					model = append(slices.DeleteFunc(model, func(old finishedJob) bool { return old.id == j.id }), j)
				}
				g.LimitRecords(groups.RecordLimits{Shards: 1})
			},
			"configure and wait": func(t *rapid.T) {
				policy.History = rapid.SampledFrom([]int64{5000, 50_000, 0}).Draw(t, "history")
				policy.HistoryBytes = rapid.Int64Range(1024, 20_000).Draw(t, "bytes")
				g.SetPolicy(policy)
				now += rapid.Int64Range(0, 3000).Draw(t, "ms")
				g.ExpireRecords(now, groups.RecordLimits{Shards: 1}, 1000)
			},
			"set the clock": func(t *rapid.T) {
				by := rapid.Int64Range(-1e6, 1e6).Draw(t, "by")
				g.Shift(by)
				now += by
				for i := range model {
					model[i].at += by
				}
			},
			"clone": func(t *rapid.T) {
				clone, was, then := g.Clone(), slices.Clone(model), now
				checkClone = func() { was.compare(t, clone, then) }
			},
			"restore": func(t *rapid.T) { g = reloaded(t, g) },
			"": func(t *rapid.T) {
				model = model.limited(policy, now)
				model.compare(t, g, now)
				checkClone()
			},
		})
	})
}

func TestNamesOfSkippedJobsDoNotAccumulate(t *testing.T) {
	s, g := streams.New(), groups.New(streams.MinID, 0)
	g.SetPolicy(groups.Policy{AckWait: 100, History: 5000})
	g.Put(groups.Pending{ID: streams.ID{Ms: 1}})
	for ms := uint64(1); ms <= 1000; ms++ {
		s.Append(streams.ID{Ms: ms}, [][]byte{{'k'}, {'v'}}, streams.DefaultLimits)
		g.NameJob(s, fmt.Sprint(ms), s.LastID())
		g.SetLastID(s.LastID())
	}
	if _, kept := g.NamedJob("1"); !kept || g.History().Bytes > 1000 {
		t.Errorf("name of the pending job kept: %v; %+v", kept, g.History())
	}
}
