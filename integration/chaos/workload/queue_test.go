package workload

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

func TestJudgeOfTwoWorkers(t *testing.T) {
	t.Parallel()
	start := time.Now()
	at := func(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }
	for name, row := range map[string]struct {
		given  []delivery
		broken bool
	}{
		"one after the other":                            {[]delivery{{call: at(0), back: at(10)}, {call: at(1000), back: at(1010)}}, false},
		"too early":                                      {[]delivery{{call: at(0), back: at(10)}, {call: at(300), back: at(310)}}, true},
		"given back before":                              {[]delivery{{call: at(0), back: at(10), returned: at(20)}, {call: at(15), back: at(310)}}, false},
		"given back later":                               {[]delivery{{call: at(0), back: at(10), returned: at(400)}, {call: at(300), back: at(310)}}, true},
		"the reply of the first came late":               {[]delivery{{call: at(1000), back: at(1040)}, {call: at(10), back: at(1300)}}, false},
		"a late reply for a delivery that was too early": {[]delivery{{call: at(500), back: at(540)}, {call: at(10), back: at(600)}}, true},
	} {
		job := &queuedJob{deliveries: row.given}
		if broken := job.check(1, &Queue{AckWait: time.Second}); len(broken) > 0 != row.broken {
			t.Errorf("%s: %v", name, broken)
		}
	}
}

func TestJudgeOfScheduledTwice(t *testing.T) {
	t.Parallel()
	q := &Queue{AckWait: time.Second}
	for _, row := range []struct {
		job         queuedJob
		deadLetters int
		broken      bool
	}{
		{queuedJob{added: true}, 2, true},
		{queuedJob{added: true, twice: true}, 2, false},
		{queuedJob{added: true, twice: true}, 0, true}, // lost although it was scheduled twice
	} {
		if broken := row.job.check(row.deadLetters, q); len(broken) > 0 != row.broken {
			t.Errorf("%+v: %v", row.job, broken)
		}
	}
}

// Jobs with the same ORDERBY value are delivered sequentially, and the number of jobs in flight is limited.
func TestJudgeOfOrderAndFlight(t *testing.T) {
	t.Parallel()
	start := time.Now()
	at := func(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }
	job := func(id uint64, value string, call, back, acking int) *queuedJob {
		return &queuedJob{id: history.ID{Ms: id}, value: value, deliveries: []delivery{{call: at(call), back: at(back)}}, acking: at(acking)}
	}
	for name, row := range map[string]struct {
		jobs          []*queuedJob
		order, flight int
	}{
		"one after the other":        {[]*queuedJob{job(1, "a", 0, 10, 20), job(2, "a", 15, 30, 40)}, 0, 0},
		"both at once":               {[]*queuedJob{job(1, "a", 0, 10, 20), job(2, "a", 5, 15, 40)}, 1, 0},
		"the younger first":          {[]*queuedJob{job(1, "a", 50, 60, 70), job(2, "a", 5, 15, 40)}, 1, 0},
		"of several values":          {[]*queuedJob{job(1, "a", 0, 10, 20), job(2, "b", 5, 15, 40)}, 0, 0},
		"as many as allowed":         {[]*queuedJob{job(1, "a", 0, 10, 20), job(2, "b", 0, 10, 20), job(3, "c", 0, 10, 20), job(4, "d", 0, 20, 30)}, 0, 0},
		"more than may be in flight": {[]*queuedJob{job(1, "a", 0, 10, 20), job(2, "b", 0, 10, 20), job(3, "c", 0, 10, 20), job(4, "d", 0, 19, 30)}, 0, 1},
	} {
		q := &Queue{AckWait: time.Second, jobs: map[string]*queuedJob{}}
		for _, j := range row.jobs {
			q.jobs[j.id.String()] = j
		}
		if order, flight := q.checkOrder(), q.checkInFlight(); len(order) != row.order || len(flight) != row.flight {
			t.Errorf("%s: %v %v", name, order, flight)
		}
	}
}

func TestJudgeOfDeliveryRules(t *testing.T) {
	t.Parallel()
	at := func(ms int64) time.Time { return time.UnixMilli(ms) }
	a, b := ruledEvent{history.ID{Ms: 1}, "k", true}, ruledEvent{history.ID{Ms: 2}, "k", true}
	read := func(consumer string, ms int64, events ...ruledEvent) ruledRead {
		return ruledRead{consumer, at(ms), at(ms + 1), events}
	}
	for _, row := range []struct {
		group string
		reads []ruledRead
		want  string
	}{
		{"batch", []ruledRead{read("x", 0, a, b)}, "[]"},
		{"batch", []ruledRead{read("x", 0, b)}, "was processed: false"},
		{"batch", []ruledRead{read("x", 0, a), read("y", 2, b)}, "overtaken"},
		{"fair", []ruledRead{read("x", 0, a, b), read("y", 500, a, b)}, "[]"},
		{"fair", []ruledRead{read("x", 0, a, b), read("y", 100, a, b)}, "more than 3"},
		{"exclusive", []ruledRead{read("x", 0, a), read("y", 1000, b)}, "[]"},
		{"exclusive", []ruledRead{read("x", 0, a), read("y", 100, b)}, "two owners"},
	} {
		h := &ruledHistory{reads: row.reads, acking: map[history.ID]time.Time{}}
		for _, r := range row.reads {
			for _, e := range r.events {
				h.acking[e.id] = r.back.Add(10 * time.Millisecond)
			}
		}
		q := &Queue{AckWait: time.Second, events: []ruledEvent{a, b}, ruled: map[string]*ruledHistory{row.group: h}}
		if got := fmt.Sprint(q.checkRules()); !strings.Contains(got, row.want) {
			t.Errorf("%+v: got %s", row, got)
		}
	}
}
