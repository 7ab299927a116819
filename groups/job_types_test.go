package groups_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/streams"
)

func (st *stepper) readOf(jobType string, limit int64) []groups.Pending {
	st.types = [][]byte{[]byte(jobType)}
	defer func() { st.types = nil }()
	return st.read(limit, groups.StepBudget)
}

func TestOtherTypesDoNotCountTowardMaxValues(t *testing.T) {
	st := newTypedStepper(groups.Policy{AckWait: 100, Ordered: true, OrderBy: "k"})
	for i := range 100 {
		st.add(fmt.Sprint("type flood k ", i))
	}
	own := st.add("type mail k own")
	for i := range 100 {
		st.add(fmt.Sprint("type mail k later", i))
	}

	step := st.step(groups.StepBudget)
	step.Types, step.MaxValues = [][]byte{[]byte("mail")}, 10
	step.Read(st.g.Rules(), groups.Reader{Consumer: st.g.CreateConsumer([]byte("c"), 0), Limit: 1})
	if len(st.sent) != 1 || st.sent[0].ID != own {
		t.Errorf("delivered %v, want %v", st.sent, own)
	}
	if got, want := groups.LastExamined(st.g), (streams.ID{Ms: own.Ms + 9}); got != want {
		t.Errorf("looked ahead to %v, want %v", got, want)
	}
}

func TestTypesOfATenantShareItsLimitInTheOrderOfTheirJobs(t *testing.T) {
	st := newTypedStepper(groups.Policy{AckWait: 100, Fair: true, FairBy: "k", KeyLimit: 1})
	var want []streams.ID
	for _, jobType := range strings.Fields("a b a a c b") {
		want = append(want, st.add("k tenant type "+jobType))
	}

	for _, id := range want {
		if got := st.read(10, groups.StepBudget); len(got) != 1 || got[0].ID != id {
			t.Fatalf("delivered %v, want %v", got, id)
		}
		st.g.Ack(id)
	}
}

func TestReadIsDividedAmongItsTypes(t *testing.T) {
	st := newTypedStepper(groups.Policy{AckWait: 100})
	for i := range 200 {
		st.add(fmt.Sprint("type ", i/100))
	}

	first := 0
	for _, p := range st.read(10, groups.StepBudget) {
		if p.ID.Ms <= 100 {
			first++
		}
	}
	if len(st.sent) != 10 || first != 5 {
		t.Errorf("delivered %v, want 5 of each type", st.sent)
	}
}

func TestTypeBeyondTheLimitsGoesToAnyReader(t *testing.T) {
	const limit = 4095
	st := newTypedStepper(groups.Policy{AckWait: 100})
	long := st.add("type " + strings.Repeat("x", 257))
	for i := range limit {
		st.add(fmt.Sprint("type t", i))
	}
	excess := st.add("type excess")
	got := st.readOf("none", -1)
	if len(got) != 2 || got[0].ID != long || got[1].ID != excess {
		t.Fatalf("delivered %v, want %v and %v", got, long, excess)
	}

	st.g.Ack(st.readOf("t7", 1)[0].ID)
	later := st.add("type later")
	st.step(groups.StepBudget).Maintain(st.g.Rules())
	st.g = restore(t, st.g)
	if got := st.readOf("t7", -1); len(got) != 0 {
		t.Errorf("a reader of the type whose ID was reused received %v", got)
	}
	if got := st.readOf("later", -1); len(got) != 1 || got[0].ID != later {
		t.Errorf("delivered %v, want %v", got, later)
	}
	must.OK(t, st.g.Check())
}

func TestJobsOfAFailedOwnerKeepTheirTypes(t *testing.T) {
	st := newTypedStepper(groups.Policy{AckWait: 100, Ordered: true, OrderBy: "k", Exclusive: true})
	st.add("type a k 1")
	st.add("type b k 2")
	st.read(2, groups.StepBudget)

	st.now += 100
	st.read(1, groups.StepBudget)
	must.OK(t, st.g.Check())
}

func TestUnservedTypeCountsFromItsLastDelivery(t *testing.T) {
	st := newTypedStepper(groups.Policy{AckWait: 1 << 30})
	st.add("type mail")
	st.add("type mail")
	for _, c := range []struct {
		name  string
		do    func()
		since int64 // 0 for no such type
	}{
		{"new jobs", func() {}, 2000},
		{"a reader of another type", func() { st.readOf("report", 1) }, 2000},
		{"a delivery", func() { st.readOf("mail", 1) }, 4000},
		{"a pause", func() { st.g.Rules().Pause(st.now + 1) }, 0},
		{"the end of the pause", func() {}, 6000},
		{"a rate limit", func() {
			st.g.SetPolicy(groups.Policy{AckWait: 1 << 30, Rate: groups.Rate{Count: 1, Window: 500}})
			st.add("type report")
			st.readOf("report", 1)
		}, 0},
		{"the end of its window", func() {}, 8000},
		{"the last delivery", func() { st.readOf("mail", 1) }, 0},
	} {
		st.now += 1000
		c.do()
		st.step(groups.StepBudget).Maintain(st.g.Rules())
		if jobType, since, ok := groups.UnservedType(st.g); since != c.since || ok != (jobType == "mail") {
			t.Errorf("after %s: got %q since %d, want %d", c.name, jobType, since, c.since)
		}
	}
}

// Measures the delivery and acknowledgment of a job, beside a backlog of another type with a key for each job.
func BenchmarkReadBesideOtherTypes(b *testing.B) {
	for _, others := range []int{0, 1000, 100_000} {
		b.Run(fmt.Sprint("others=", others), func(b *testing.B) {
			st := newTypedStepper(groups.Policy{AckWait: 100, Ordered: true, OrderBy: "k"})
			for i := range others {
				st.add(fmt.Sprint("type flood k ", i))
			}
			st.readOf("mail", 1)
			for b.Loop() {
				st.add("type mail")
				st.g.Ack(st.readOf("mail", 1)[0].ID)
			}
		})
	}
}
