package workers

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/millrace-io/millrace/internal/testing/must"
)

// groupScenarios check how a worker joins its group.
var groupScenarios = []scenario{
	{name: "filter is kept, replaced or removed", run: namedFilter, packagesOnly: true},
	{name: "filter of a group in use is not replaced", run: filterInUse},
	{name: "jobs of another filter are returned", run: otherFilter},
	{name: "deleted group is reported", run: deletedGroup, packagesOnly: true},
	{name: "consumer is named after its host and process", run: consumerName},
}

func namedFilter(q *queue) {
	run := func(filter, n string) {
		q.settings.Filter = filter
		w := q.start()
		q.awaitEvent("END " + n)
		w.stop()
	}
	q.withGroup("FILTER", "customer", "a").add("a1", "ok")
	run("", "a1")
	if got := q.groupSettings(); !strings.Contains(got, "FILTER customer a") {
		q.t.Errorf("the filter is not kept: %s", got)
	}
	q.settings.Filter, q.settings.ReplaceFilter = "b", true
	w := q.start()
	q.await(func() error {
		if got := q.groupSettings(); !strings.Contains(got, "FILTER customer b") || strings.Contains(got, "customer a") {
			return fmt.Errorf("the filter is not replaced: %s", got)
		}
		return nil
	})
	q.add("b1", "ok")
	q.awaitEvent("END b1")
	w.stop()
	q.add("b2", "ok")
	run("unset", "b2")
	if got := q.groupSettings(); strings.Contains(got, "FILTER") {
		q.t.Errorf("the filter is not removed: %s", got)
	}
}

func filterInUse(q *queue) {
	q.withGroup("FILTER", "customer", "a")
	q.do("XGROUP", "CREATECONSUMER", q.settings.Stream, group, "other")
	before := q.groupSettings()

	q.settings.Filter = "b"
	q.start().awaitExit(1)

	if got := q.groupSettings(); got != before {
		q.t.Errorf("the group has %s, want %s", got, before)
	}
	if !regexp.MustCompile(`(?i)replace[-_]?filter`).MatchString(q.output()) {
		q.t.Error("the error does not name the option that replaces the filter")
	}
}

// A job that was pending before the worker's filter runs, and one that a later filter admits does not.
func otherFilter(q *queue) {
	stream := q.settings.Stream
	pending := q.withGroup().add("c1", "ok")
	q.do("XREADGROUP", "GROUP", group, "earlier", "STREAMS", stream, ">")
	q.do("XQ.NACK", stream, group, "earlier", "SILENT", "IDS", 1, pending)

	q.settings.Filter, q.settings.ReplaceFilter = "a", true
	w := q.start()
	q.awaitDone(1)

	q.do("XQ.ALTER", stream, "GROUP", group, "FILTER", "customer", "*")
	foreign := q.add("b1", "ok")
	q.add("a1", "ok")
	q.awaitEvent("END a1")
	q.await(func() error {
		if job := pairs(q.do("XQ.JOB", stream, group, foreign)); job["due"] == nil {
			return fmt.Errorf("the job is not delayed: %v", job)
		}
		return nil
	})
	w.stop()

	q.wantEvents("b")
	q.awaitJob(foreign, "attempts", int64(0))
}

func deletedGroup(q *queue) {
	q.add("a", "ok")
	w := q.start()
	q.awaitDone(1)
	q.do("XGROUP", "DESTROY", q.settings.Stream, group)
	q.awaitStarts(2)
	w.stop()
	for line := range strings.Lines(q.output()) {
		if strings.Contains(line, "deleted") && strings.Contains(line, "again") {
			return
		}
	}
	q.t.Error("the worker has not reported that finished jobs run again")
}

func consumerName(q *queue) {
	id := q.add("a", "wait")
	w := q.start()
	q.awaitEvent("START a 1")
	name := fmt.Sprint(pairs(q.do("XQ.JOB", q.settings.Stream, group, id))["consumer"])
	prefix := fmt.Sprintf("%s-%d-", must.Get(os.Hostname())(q.t), w.cmd.Process.Pid)
	if suffix, has := strings.CutPrefix(name, prefix); !has || suffix == "" {
		q.t.Errorf("the consumer is named %q, want %s and a suffix", name, prefix)
	}
	q.finish("a")
	q.awaitDone(1)
}
