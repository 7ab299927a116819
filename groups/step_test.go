package groups_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/streams"
)

// stepper is a stream with one group and one consumer.
type stepper struct {
	s    *streams.Stream
	g    *groups.Group
	now  int64
	sent []groups.Pending

	types      [][]byte // of the next reads
	beforeStep func()   // may be nil
}

func newStepper(p groups.Policy) *stepper {
	st := &stepper{s: streams.New(), g: groups.New(streams.MinID, 0), now: 1000}
	st.g.SetPolicy(p)
	st.g.EnableRules()
	return st
}

func (st *stepper) Find(id streams.ID) *streams.Cursor {
	if at := st.s.Range(id, id); at.Next() {
		return &at
	}
	return nil
}

func (st *stepper) Send(p groups.Pending, _ *streams.Cursor) bool {
	st.sent = append(st.sent, p)
	return true
}

func (st *stepper) DeadLetter(p groups.Pending, _ bool) int {
	st.g.Ack(p.ID)
	return 0
}

func (st *stepper) add(fields string) streams.ID {
	id := streams.ID{Ms: st.s.LastID().Ms + 1}
	st.s.Append(id, bytes.Fields([]byte(fields)), streams.Limits{MaxBytes: 4096, MaxEntries: 100})
	return id
}

func (st *stepper) step(budget int) *groups.Step {
	if st.beforeStep != nil {
		st.beforeStep()
	}
	return &groups.Step{Stream: st.s, Host: st, Now: st.now, Budget: budget, Types: st.types, Starts: true}
}

// read repeats steps until one delivers or finishes.
func (st *stepper) read(limit int64, budget int) []groups.Pending {
	st.sent = nil
	for {
		step := st.step(budget)
		if step.Read(st.g.Rules(), groups.Reader{Consumer: st.g.CreateConsumer([]byte("c"), 0), Limit: limit}) > 0 || !step.Exhausted() {
			return st.sent
		}
	}
}

func typeFilter(pattern string) string {
	f, _ := filter.New([]filter.Term{{Field: "type", Pattern: pattern}})
	return f.Encode()
}

// Settings change while earlier changes are half rebuilt, and the group is restored between any two steps.
func TestChangesOfSettingsLoseAndRepeatNothing(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	policies := rapid.SampledFrom([]groups.Policy{
		{AckWait: 100, Fair: true, FairBy: "k", KeyLimit: 1}, {AckWait: 100, Prioritized: true, PriorityBy: "k"}, {AckWait: 100},
		{AckWait: 100, Ordered: true, OrderBy: "k", Batch: 3}, {AckWait: 100, Ordered: true, OrderBy: "type", Exclusive: true},
		{AckWait: 100, Ordered: true, OrderBy: "k", History: 1 << 30}, {AckWait: 100, Exclusive: true},
		{AckWait: 100, Fair: true, FairBy: "k", KeyRate: groups.Rate{Count: 2, Window: 100}, Expire: 1 << 30, Deliveries: 1000}, {},
	})
	budget := rapid.IntRange(1, 60)
	rapid.Check(t, func(t *rapid.T) {
		st, pattern := newStepper(policies.Draw(t, "policy")), "*"
		open := map[streams.ID]string{} // the types of the entries that must still be acknowledged or skipped
		closeSkipped := func() {
			maps.DeleteFunc(open, func(id streams.ID, kind string) bool {
				_, pending := st.g.Get(id)
				return !pending && !st.g.LastID().Less(id) && pattern != "*" && pattern != kind
			})
		}
		st.beforeStep = closeSkipped // after an upgrade, a later step of the same read can lower the last-delivered ID
		var clone, twin *groups.Group
		read := func(t *rapid.T, limit int64) {
			for _, p := range st.read(limit, budget.Draw(t, "budget")) {
				if open[p.ID] == "" {
					t.Fatalf("%v was delivered again", p)
				}
				if st.types != nil && groups.SortsByType(st.g) && !st.g.Policy().Exclusive && open[p.ID] != string(st.types[0]) {
					t.Fatalf("%v has the type %s, and was delivered to a reader of %s", p, open[p.ID], st.types)
				}
				if limit < 0 || rapid.Bool().Draw(t, "ack") {
					st.g.Ack(p.ID)
					delete(open, p.ID)
				}
			}
			st.now += 30
		}
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				for _, n := range rapid.SliceOfN(rapid.IntRange(0, 5), 3, 12).Draw(t, "entries") {
					open[st.add(fmt.Sprint("type ", n%2, " k ", n/2))] = fmt.Sprint(n % 2)
				}
			},
			"set": func(t *rapid.T) {
				p := policies.Draw(t, "policy")
				pattern = rapid.SampledFrom([]string{"0", "1", "*"}).Draw(t, "pattern")
				p.Filter = typeFilter(pattern)
				st.g.SetPolicy(p)
			},
			"read": func(t *rapid.T) { read(t, 2) },
			"read one type": func(t *rapid.T) {
				if groups.NeedsSortingByType(st.g) {
					st.g.Rules().Upgrade()
					st.g.Rules().SortByType()
				}
				st.types = [][]byte{[]byte(rapid.SampledFrom([]string{"0", "1"}).Draw(t, "type"))}
				read(t, 2)
				st.types = nil
			},
			"maintain": func(t *rapid.T) { st.step(budget.Draw(t, "budget")).Maintain(st.g.Rules()) },
			"upgrade":  func(*rapid.T) { st.g.Rules().Upgrade() },
			"park": func(*rapid.T) {
				if first, ok := st.g.MinPending(); ok {
					st.g.Put(groups.Pending{ID: first}.Park())
					delete(open, first)
				}
			},
			"delete": func(*rapid.T) {
				delete(open, st.s.FirstID())
				st.s.Delete(st.s.FirstID())
			},
			"": func(t *rapid.T) {
				closeSkipped()
				restored := restore(t, st.g)
				if err := errors.Join(st.g.Check(), restored.Check()); err != nil || !reflect.DeepEqual(save(restored), save(st.g)) {
					t.Fatalf("the restored group differs, or: %v", err)
				}
				if clone != nil && !reflect.DeepEqual(drained(st, clone), drained(st, twin)) {
					t.Fatal("a change has affected an earlier clone")
				}
				if rapid.Bool().Draw(t, "restart") {
					st.g = restore(t, st.g)
				}
				clone, twin = st.g.Clone(), restored
			},
		})
		st.g.SetPolicy(groups.Policy{AckWait: 1})
		pattern = "*"
		for read(t, -1); len(st.sent) > 0; {
			read(t, -1)
		}
		st.g.SetPolicy(groups.Policy{}) // a queue would keep sorting by type
		if len(open) > 0 || !st.g.Rules().DropIfUnused(st.now) {
			t.Fatalf("the lookahead is not empty, or these entries were lost: %v", open)
		}
	})
}

// drained returns what another group on the same stream delivers at once, and its state afterwards.
func drained(like *stepper, g *groups.Group) []any {
	st := &stepper{s: like.s, g: g, now: like.now}
	return []any{st.read(-1, 20), save(g)}
}

func TestRateHoldsInEveryWindow(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rate := groups.Rate{Count: rapid.Int64Range(1, 20).Draw(t, "count"), Window: rapid.Int64Range(1, 100_000).Draw(t, "window")}
		st := newStepper(groups.Policy{AckWait: math.MaxInt32, Rate: rate})
		if rapid.Bool().Draw(t, "per key") {
			st = newStepper(groups.Policy{AckWait: math.MaxInt32, Fair: true, FairBy: "k", KeyRate: rate})
		}
		var times []int64
		for i := range int64(60) {
			st.add("k 1")
			st.now += rapid.Int64Range(0, rate.Window/rate.Count).Draw(t, "ms")
			asked := st.now
			for len(st.read(1, groups.StepBudget)) == 0 {
				st.now = st.step(0).NextWork(st.g.Rules(), 1)
			}
			times = append(times, st.now)
			apart := st.now - times[max(i-rate.Count, 0)]
			if i >= rate.Count && apart <= rate.Window || st.now > asked && apart > rate.Window+rate.Window/60+1 {
				t.Fatalf("deliveries at %v", times)
			}
		}
	})
}

func TestQuietValueIsServedBeforeALongBacklog(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	const backlog = groups.MaxWaiting + 5000
	for _, p := range []groups.Policy{{AckWait: 100, Ordered: true, OrderBy: "k"}, {AckWait: 100, Fair: true, FairBy: "k"}} {
		st := newStepper(p)
		for range backlog {
			st.add("k busy")
		}
		quiet := st.add("k quiet")
		if got := slices.Concat(st.read(1, groups.StepBudget), st.read(1, groups.StepBudget)); len(got) != 2 || got[1].ID != quiet {
			t.Errorf("%+v: delivered %v", p, got)
		}
		if top := st.g.Rules().LongestBacklogs(10); len(top) != 1 || top[0].Entries != backlog-1 || st.g.Bytes() > 16*backlog {
			t.Errorf("%+v: the backlogs are %+v, in %d bytes", p, top, st.g.Bytes())
		}
	}
}

// sampleStepper returns a group with a row in each table of format 3.
func sampleStepper() *stepper {
	rate := groups.Rate{Count: 9, Window: 1000}
	st := newStepper(groups.Policy{
		AckWait: 100, Deliveries: 3, DeadLetters: "dead", Filter: typeFilter("a"), Ordered: true, OrderBy: "k", Batch: 2,
		Rate: rate, KeyRate: rate, Expire: 5000, Exclusive: true,
	})
	for _, fields := range []string{"a k 1", "a k 1", "a k 1", "a k 2", "a k 3", "b k 1", "a k 3"} {
		st.add("type " + fields)
	}
	st.g.Rules().Exempt(st.read(3, groups.StepBudget)[0].ID)
	st.g.Rules().Pause(2000)
	return st
}

// upgradedStepper returns a group with the state that format 4 adds, during its conversion.
func upgradedStepper() *stepper {
	st := sampleStepper()
	st.g.Rules().Upgrade()
	first, _ := st.g.Get(st.sent[0].ID)
	st.g.Rules().AbandonRead(first)
	st.g.Put(first.Park())
	return st
}

// typedStepper returns a group that sorts by type, with a job of each kind that format 7 can have.
func typedStepper() *stepper {
	st := newTypedStepper(groups.Policy{AckWait: 100, Ordered: true, OrderBy: "k", History: 60_000})
	for _, fields := range []string{"type a", "type b", "type a k 1", "type b k 1", "type b k 2", "type c", "n 1", "type b"} {
		st.add(fields)
	}
	st.types = [][]byte{[]byte("a"), []byte("b")}
	sent := st.read(4, groups.StepBudget)
	st.g.Finish(sent[0].ID, st.now, nil)
	st.g.Put(groups.Pending{ID: sent[1].ID, Count: 1})
	return st
}

func newTypedStepper(p groups.Policy) *stepper {
	st := newStepper(p)
	st.g.Rules().Upgrade()
	st.g.Rules().SortByType()
	return st
}

// A client can RESTORE any bytes. A group that passes Check must be safe to use, and to save again.
func TestAlteredSnapshotIsRejectedOrUsable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		st := rapid.SampledFrom([]func() *stepper{sampleStepper, upgradedStepper, typedStepper}).Draw(t, "sample")()
		parts := save(st.g)
		part := parts[rapid.IntRange(0, len(parts)-1).Draw(t, "part")]
		part[rapid.IntRange(0, len(part)-1).Draw(t, "at")] = rapid.Byte().Draw(t, "byte")
		g, err := load(parts)
		if err != nil || g.Check() != nil || g.Rules() == nil {
			return
		}
		st.g = g
		for range 4 {
			st.now += 1500
			st.read(2, groups.StepBudget)
			st.step(groups.StepBudget).Maintain(st.g.Rules())
			restore(t, st.g)
		}
	})
}

// Measures sorting, delivering and acknowledging one entry of a backlog, with 800 entries in flight.
func BenchmarkSubqueues(b *testing.B) {
	for name, p := range map[string]groups.Policy{"rule=none": {AckWait: 100}, "rule=FAIRBY": {AckWait: 100, Fair: true, FairBy: "k"}} {
		b.Run(name, func(b *testing.B) {
			st := newStepper(p)
			for range b.N {
				st.add(fmt.Sprint("k ", rand.IntN(1000)))
			}
			b.ResetTimer()
			for len(st.read(800, groups.StepBudget)) > 0 {
				for _, p := range st.sent {
					st.g.Ack(p.ID)
				}
			}
		})
	}
}
