package workers

import "slices"

// passedMs is a delay that has passed.
const passedMs = -1000

func repeatedDelay(q *queue) {
	delayed := func(id, do string, ms int) request {
		return request{Fields: map[string]any{"n": id, "customer": "a", "do": do}, ID: id, DelayMs: ms}
	}
	q.produce(q.driver, delayed("cancelled", "ok", passedMs), request{Op: "abort", ID: "cancelled"},
		delayed("once", "ok", 1), delayed("chain", "successor", 1))
	q.start()
	q.awaitDone(3)
	successor := delayed("chain", "ok", passedMs)
	successor.Fields["n"] = "successor" // only the same fields are a duplicate
	q.produce(q.driver, delayed("once", "ok", 1), delayed("once", "ok", passedMs), successor)
	q.wantNoSchedule()
	q.produce(q.driver, delayed("cancelled", "ok", 1), delayed("once", "ok", 0)) // the second has no delay
	q.awaitDone(5)
	if got := slices.Sorted(slices.Values(q.awaitStarts(5))); !slices.Equal(got, []string{"cancelled", "chain", "once", "once", "successor"}) {
		q.t.Errorf("the jobs %q have run", got)
	}
}

func detachedSuccessor(q *queue) {
	first := request{Fields: map[string]any{"n": "chain", "customer": "a", "do": "detached-successor"}}
	q.call(withID(first, "chain", 1, 0))

	l := new(link)
	q.connectThrough(l)
	q.start()
	q.awaitDone(2)
	if l.successors.Load() == 0 { // the server would drop a successor with the same fields
		q.t.Error("the worker has not sent EXCEPT")
	}
}

func typedRepeatedDelay(q *queue, producer driver) {
	q.settings.HistoryMs = 0
	delayed := func(kind, data string, ms int) request {
		r := typedAdd(kind, data)
		r.ID, r.DelayMs = kind, ms
		return r
	}
	q.produce(producer, delayed("echo", "1", 1), delayed("countdown", "3", 1))
	q.start()
	q.awaitDone(5)
	q.produce(producer, delayed("echo", "2", neverMs), delayed("echo", "3", passedMs), delayed("countdown", "0", passedMs))
	q.wantNoSchedule()
	q.produce(producer, delayed("echo", "4", 0)) // without a delay
	q.awaitDone(6)
	q.wantCounts(counts{"deliveries": 6})
}

func (q *queue) wantNoSchedule() {
	q.t.Helper()
	if n := pairs(q.do("XQ.INFO", q.settings.Stream))["scheduled"]; n != int64(0) {
		q.t.Errorf("%v jobs are scheduled again", n)
	}
}
