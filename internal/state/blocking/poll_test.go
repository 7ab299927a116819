package blocking_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/internal/state/blocking"
)

// pollTwin is the reference model for waiters with CLAIM. It keeps them in one list, and the state of their classes in maps keyed by
// classKey.
type pollTwin struct {
	order []*blocking.Waiter
	at    map[string]int64
	asked map[string]*blocking.Waiter
}

func classKey(w *blocking.Waiter) string { return fmt.Sprint(w.Keys, w.Group, w.MinIdle) }

// first returns the first queued member of a class.
func (tw *pollTwin) first(q string) *blocking.Waiter {
	for _, w := range tw.order {
		if classKey(w) == q && !w.Reserved() {
			return w
		}
	}
	return nil
}

// next returns the next poll time, and the classes that poll then.
func (tw *pollTwin) next() (at int64, who []*blocking.Waiter) {
	for q, t := range tw.at {
		w := tw.first(q)
		if t == 0 || w == nil || tw.asked[q] != nil {
			continue
		}
		switch {
		case at == 0 || t < at:
			at, who = t, []*blocking.Waiter{w}
		case t == at:
			who = append(who, w)
		}
	}
	return at, who
}

func (tw *pollTwin) add(w *blocking.Waiter) {
	tw.order = append(tw.order, w)
	if q := classKey(w); tw.asked[q] == nil {
		tw.at[q] = w.PollAt
	}
}

func (tw *pollTwin) remove(w *blocking.Waiter) {
	q := classKey(w)
	tw.order = slices.DeleteFunc(tw.order, func(o *blocking.Waiter) bool { return o == w })
	if tw.asked[q] == w {
		delete(tw.asked, q)
		tw.at[q] = 1
	}
	if !slices.ContainsFunc(tw.order, func(o *blocking.Waiter) bool { return classKey(o) == q }) {
		delete(tw.at, q)
	}
}

// revise moves a waiter to another class. The waiter keeps its queue position.
func (tw *pollTwin) revise(w *blocking.Waiter, want blocking.Wait) {
	if w.AcceptsReleased == want.AcceptsReleased && w.MinIdle == want.MinIdle {
		return
	}
	index := slices.Index(tw.order, w)
	tw.remove(w)
	revised := &blocking.Waiter{Wait: w.Wait}
	revised.MinIdle = want.MinIdle
	if q := classKey(revised); tw.asked[q] == nil {
		tw.at[q] = want.PollAt
	}
	tw.order = slices.Insert(tw.order, index, w)
}

func (tw *pollTwin) setNextPoll(w *blocking.Waiter, at int64) {
	q := classKey(w)
	if tw.asked[q] == w {
		delete(tw.asked, q)
	}
	tw.at[q] = at
}

func TestPollsAgainstTwin(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := blocking.NewRegistry()
		tw := &pollTwin{at: map[string]int64{}, asked: map[string]*blocking.Waiter{}}
		for range rapid.IntRange(1, 100).Draw(t, "steps") {
			pollStep(t, r, tw)
			at, _ := tw.next()
			if got := r.NextPoll(); got != at {
				t.Fatalf("next look at %d, want %d", got, at)
			}
			compareReleased(t, r, tw)
		}
		for len(tw.order) > 0 {
			w := tw.order[0]
			tw.remove(w)
			r.Remove(w)
		}
		if r.NextPoll() != 0 || r.Len() != 0 || r.Keys() != 0 {
			t.Fatal("an empty registry has a look")
		}
	})
}

func pollStep(t *rapid.T, r *blocking.Registry, tw *pollTwin) {
	if len(tw.order) == 0 || rapid.IntRange(0, 3).Draw(t, "add") == 0 {
		w := &blocking.Waiter{}
		w.Claim, w.AcceptsReleased = true, rapid.Bool().Draw(t, "taker")
		w.Group = rapid.SampledFrom([]string{"g", "h"}).Draw(t, "group")
		w.Keys = rapid.SliceOfN(rapid.SampledFrom(keys), 1, 2).Draw(t, "keys")
		w.MinIdle = rapid.Int64Range(0, 1).Draw(t, "idle")
		w.PollAt = rapid.Int64Range(0, 9).Draw(t, "at")
		r.Add(w)
		tw.add(w)
		return
	}
	w := rapid.SampledFrom(tw.order).Draw(t, "who")
	switch rapid.IntRange(0, 7).Draw(t, "what") {
	case 0:
		r.Reserve(w)
	case 1:
		if w.Reserved() {
			r.Release(w)
			tw.setNextPoll(w, 1)
		}
	case 2:
		r.Remove(w)
		tw.remove(w)
	case 3:
		at := rapid.Int64Range(0, 9).Draw(t, "at")
		r.SetNextPoll(w, at)
		tw.setNextPoll(w, at)
	case 4:
		q := classKey(w)
		want := tw.asked[q] == nil
		if r.BeginPoll(w) != want {
			t.Fatalf("asked: %v, want %v", !want, want)
		}
		if want {
			tw.asked[q] = w
		}
	case 5:
		q := classKey(w)
		want := tw.asked[q] == nil || tw.asked[q] == w
		if r.ContinuePoll(w) != want {
			t.Fatalf("kept: %v, want %v", !want, want)
		}
		if want {
			tw.asked[q] = w
		}
	case 6:
		dueStep(t, r, tw)
	case 7:
		want := blocking.Wait{Claim: true, AcceptsReleased: rapid.Bool().Draw(t, "taker"), MinIdle: rapid.Int64Range(0, 1).Draw(t, "idle"), PollAt: rapid.Int64Range(0, 9).Draw(t, "at")}
		tw.revise(w, want)
		r.Revise(w, &want)
	}
}

func dueStep(t *rapid.T, r *blocking.Registry, tw *pollTwin) {
	now := rapid.Int64Range(0, 9).Draw(t, "now")
	at, who := tw.next()
	got := r.Due(now)
	if want := at != 0 && at <= now; (got != nil) != want {
		t.Fatalf("due at %d: %v, want %v", now, got, want)
	}
	if got == nil {
		return
	}
	if !slices.Contains(who, got) {
		t.Fatalf("%v looks, want one of %v", got, who)
	}
	tw.asked[classKey(got)] = got
}

func compareReleased(t *rapid.T, r *blocking.Registry, tw *pollTwin) {
	for _, k := range keys {
		var got, want []*blocking.Waiter
		r.EachFirstForReleased(blocking.Signal{Key: k}, func(w *blocking.Waiter) { got = append(got, w) })
		seen := map[string]bool{}
		for _, w := range tw.order {
			if w.AcceptsReleased && !w.Reserved() && slices.Contains(w.Keys, k) && !seen[w.Group] {
				seen[w.Group] = true
				want = append(want, w)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%v: takers %v, want %v", k, got, want)
		}
	}
}

// BenchmarkAddClaim measures the cost of waiting with CLAIM, with all waiters in one class and with each in its own class.
func BenchmarkAddClaim(b *testing.B) {
	for _, own := range []bool{false, true} {
		b.Run(fmt.Sprintf("ownquestion=%t", own), func(b *testing.B) {
			const n = 50_000
			for b.Loop() {
				r := blocking.NewRegistry()
				for i := range n {
					w := &blocking.Waiter{}
					w.Group, w.Claim, w.AcceptsReleased, w.PollAt = "g", true, true, int64(1000+i%97)
					w.Keys = []blocking.Key{{Name: "jobs"}}
					if own {
						w.MinIdle = int64(i)
					}
					r.Add(w)
				}
				for range n {
					if w := r.Due(2000); w != nil {
						r.SetNextPoll(w, 3000)
					}
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/n, "ns/waiter")
		})
	}
}
