package workers

import (
	"fmt"
	"slices"
	"strings"
)

// sharingScenarios are about the types and the tenants that share one queue.
var sharingScenarios = []typedScenario{
	{name: "one delivery for each job", run: typedDeliveries, fewPairs: true},
	{name: "fair queue with a limit", run: typedFairness, fewPairs: true},
	{name: "steps inherit the tenant", run: typedInheritance, fewPairs: true, streamOnly: true},
	{name: "same ID in two types", run: typedIDsOfTypes, fewPairs: true},
	{name: "schedules below level 10", run: typedOldSchedules, fewPairs: true, streamOnly: true},
}

// startWithTypes starts a typed worker in any language.
func (q *queue) startWithTypes(d driver, types ...string) {
	s := q.settings
	s.Types = types
	q.startCommand(d.command(q.t, "work", s))
}

// wantErrors makes requests, each of which must fail with its text.
func (q *queue) wantErrors(d driver, requests []request, texts ...string) {
	q.t.Helper()
	p := q.startProducer(d)
	p.send(requests...)
	p.input.Close()
	p.exitCode()

	lines := slices.Collect(strings.Lines(p.out.String()))
	if len(lines) != len(texts) {
		q.t.Fatalf("want %d errors, got:\n%s%s", len(texts), &p.out, &p.log)
	}
	for i, line := range lines {
		if !strings.HasPrefix(line, "ERROR") || !strings.Contains(strings.ToLower(line), strings.ToLower(texts[i])) {
			q.t.Errorf("request %d: got %q, want an error with %q", i, line, texts[i])
		}
	}
}

// The two languages each run one type. The jobs of the key a alternate between them.
func typedDeliveries(q *queue, other driver) {
	const rounds = 10
	q.settings.Concurrency = 4
	unknown := q.addTyped("newer", "unknown", "ok")
	add := func(kind, n, do string, fields ...any) {
		q.do(append([]any{"XADD", q.settings.Stream, "*", "type", kind, "data", q.step(n, do).Data}, fields...)...)
	}

	var ordered []string
	for i := range 2 * rounds {
		kind := []string{"step", "strict"}[i%2]
		add(kind, fmt.Sprint("a", i), "ok", "key", "a", "customer", "a")
		add(kind, fmt.Sprint("b", i), "ok")
		ordered = append(ordered, fmt.Sprint("START a", i, " 1"), fmt.Sprint("END a", i))
	}

	q.startWithTypes(q.driver, "step")
	q.awaitCounts(counts{"acked": rounds + 1}) // a1 blocks only its key
	q.startWithTypes(other, "strict")
	q.awaitCounts(counts{"acked": 4 * rounds})

	q.wantCounts(counts{"deliveries": 4 * rounds})
	q.wantEvents("a", ordered...)
	q.awaitJob(unknown, "state", "waiting")
}

// fair makes the queue one of tenants. A topic is replaced by one with their KEY.
func (q *queue) fair() {
	q.settings.Fair, q.settings.OrderBy = true, ""
	if q.kind == "topic" {
		q.settings.Stream += "-fair"
		q.do("XQ.TOPIC", q.settings.Stream, "SHARDS", 4, "KEY", "tenant")
	}
}

func typedFairness(q *queue, producer driver) {
	const flood, limit = 20, 2
	q.fair()
	q.settings.Concurrency, q.settings.TenantLimit = limit+1, limit

	var requests []request
	var names []string
	for i := range flood {
		names = append(names, fmt.Sprint("flood", i))
		r := q.step(names[i], "wait")
		r.Tenant = "flood"
		requests = append(requests, r)
	}
	small := typedAdd("tenant", "null")
	small.Tenant = "small"
	ids := q.produce(producer, append(requests, small)...)

	q.start()
	q.awaitStarts(limit)
	q.wantResults(producer, ids[flood:], []string{`"small"`})
	q.wantCounts(counts{"deliveries": limit + 1})

	keyed, urgent := typedAdd("echo", "1"), typedAdd("echo", "1")
	keyed.Key, urgent.Priority = "a", 9
	q.wantErrors(producer, []request{keyed, urgent}, "key", "priority")

	q.finish(names...)
	q.awaitDone(flood + 1)
}

func typedInheritance(q *queue, producer driver) {
	q.fair()
	q.do("XQ.SET", q.settings.Stream, "MAXAGE", neverMs, "ACKED") // so that the finished steps stay
	q.produce(producer, workflowOf(workflowStep{Type: "fan-out", Data: "2", Tenant: "acme"}))
	q.start()
	q.awaitDone(4)

	for _, entry := range q.do("XRANGE", q.settings.Stream, "-", "+").([]any) {
		if fields := pairs(entry.([]any)[1]); fields["tenant"] != "acme" {
			q.t.Errorf("a step lacks the tenant acme: %v", fields)
		}
	}
}

func withID(r request, id string, delayMs, everyMs int) request {
	r.ID, r.DelayMs, r.EveryMs = id, delayMs, everyMs
	return r
}

func typedIDsOfTypes(q *queue, producer driver) {
	first, second := typedAdd("echo", "1"), typedAdd("increment", "1")
	ids := q.produce(producer, withID(first, "order", 0, 0), withID(second, "order", 0, 0),
		withID(first, "delayed", neverMs, 0), withID(first, "hourly", 0, neverMs))
	q.start()
	q.awaitDone(2)
	q.awaitJob(ids[1], "result", "2")

	q.wantErrors(producer, []request{
		{Op: "typed-result", Type: "increment", ID: ids[0]},
		withID(second, "delayed", neverMs, 0),
		withID(second, "hourly", 0, neverMs),
	}, "echo", "belongs to a job of type 'echo'", "belongs to a job of type 'echo'")
}

func typedOldSchedules(q *queue, producer driver) {
	l := &link{lacksOption: "SAMETYPE"}
	q.connectThrough(l)
	add := typedAdd("echo", "1")
	q.produce(producer, withID(add, "passed", passedMs, 0), withID(add, "passed", neverMs, 0), withID(add, "hourly", 0, neverMs))

	info := pairs(q.do("XQ.INFO", q.settings.Stream))
	if info["length"] != int64(1) || info["scheduled"] != int64(1) {
		q.t.Errorf("want one job and one schedule: %v", info)
	}
	if l.rejections.Load() == 0 {
		q.t.Error("the producer has not tried SAMETYPE")
	}
}
