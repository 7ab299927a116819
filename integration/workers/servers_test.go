package workers

import (
	"fmt"
	"strings"
)

const ownServerChecks = "it has other checks, and also supports Redis"

// serverScenarios are about what the server reports in INFO. In documentedRights, the user may not run it.
var serverScenarios = []scenario{
	{name: "server below level 8 is rejected", run: lowLevelIsRejected, packagesOnly: true, notInGo: ownServerChecks},
	{name: "Redis is rejected", run: redisIsRejected, packagesOnly: true, notInGo: ownServerChecks},
	{name: "level of a starting node is not final", run: startingNodeIsAwaited, packagesOnly: true, notInGo: ownServerChecks},
	{name: "server at level 8 is checked once", run: serverIsCheckedOnce, packagesOnly: true, notInGo: ownServerChecks},
}

const redisInfo = "# Server\r\nredis_version:7.4.0\r\n"

func millraceInfo(level, loading int) string {
	return fmt.Sprintf("%smillrace_version:0.8.0\r\nmillrace_level:%d\r\nloading:%d\r\n", redisInfo, level, loading)
}

func lowLevelIsRejected(q *queue) {
	wantRejected(q, millraceInfo(7, 0), "upgrade the server to Millrace 0.8.0 or later, and run millrace cluster upgrade")
}

func redisIsRejected(q *queue) { wantRejected(q, redisInfo, "not Millrace") }

// wantRejected checks that each call and a worker fail with a text, and send nothing but INFO.
func wantRejected(q *queue, info, text string) {
	l := &link{info: func(int64) string { return info }}
	q.connectThrough(l)
	requests := []request{
		{Fields: job("a")}, {Fields: job("a"), DelayMs: neverMs}, {Op: "many", Count: 2},
		{Op: "job", ID: "1-0"}, {Op: "result", ID: "1-0"}, {Op: "abort", ID: "1-0"}, {Op: "counts"},
	}
	p := q.startProducer(q.driver)
	p.send(requests...)
	p.input.Close()
	p.exitCode()
	if out := p.out.String(); strings.Count(out, "ERROR ") != len(requests) || strings.Count(out, text) != len(requests) {
		q.t.Errorf("want %d errors with %q, got:\n%s%s", len(requests), text, out, &p.log)
	}
	q.start().awaitExit(1)
	if !strings.Contains(q.output(), text) {
		q.t.Errorf("the worker's error lacks %q", text)
	}
	if n := l.commands.Load(); n != 0 {
		q.t.Errorf("the server has received %d commands other than INFO", n)
	}
}

// A node that has yet to catch up with its cluster answers INFO.
func startingNodeIsAwaited(q *queue) {
	starting := func(n int64) string {
		if n <= 4 {
			return millraceInfo(1, 1)
		}
		return millraceInfo(8, 0)
	}
	q.connectThrough(&link{info: starting})
	q.call(request{Fields: job("a")})
	q.connectThrough(&link{info: starting})
	q.start()
	q.awaitDone(1)
}

func serverIsCheckedOnce(q *queue) {
	l := &link{info: func(int64) string { return millraceInfo(8, 0) }}
	q.connectThrough(l)
	q.produce(q.driver, request{Fields: job("a")}, request{Fields: job("b")}, request{Fields: job("c")})
	if n := l.infos.Load(); n != 1 {
		q.t.Errorf("three adds have sent INFO %d times, want 1", n)
	}
}
