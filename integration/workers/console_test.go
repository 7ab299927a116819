//go:build gate

package workers

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/integration/node/browser"
)

func TestConsoleShowsTheJobsOfRealWorkers(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	for d, frame := range map[*driver]string{&nodeJS: "driver.mjs:", &pythonPlain: `driver.py", line`} {
		t.Run(d.name, func(t *testing.T) {
			q := newQueue(t, *d, "stream", p.Addr)
			q.settings.HistoryMs, q.settings.MaxAttempts, q.settings.Concurrency = neverMs, 1, 4
			dead := q.add("a1", "cause")
			q.add("a2", "cause")
			q.add("b", "result", "text", `{"url": "/files/<img src=x>.csv"}`)
			w := q.start()
			q.awaitDone(1)
			q.do("XQ.ALTER", q.settings.Stream, "GROUP", group, "BACKOFF", neverMs, neverMs, "UNSET", "DEADLETTER")
			q.add("c", "permanent")
			q.add("d", "fail")
			q.awaitJob(q.add("e", "progress"), "progress", "half")
			q.awaitCounts(counts{"parked": 1, "held": 1})
			q.do("XQ.ALTER", q.settings.Stream, "GROUP", group, "MAXINFLIGHT", 1)
			q.add("f", "ok")
			q.do("XQ.SCHEDULE", q.settings.Stream, "3f2b8c1e-7a44-4d0b-9c55-0e6f1a2b3c4d", "IN", neverMs, "*", "n", "g")

			b, in := browser.Open(t, p.Console()), "?key="+q.settings.Stream+"&group="+group
			for _, page := range [][3]string{
				{"parked", "/group" + in, "boom"},
				{"running", "/group" + in + "&state=running", "half"},
				{"done", "/group" + in + "&state=done", "<img src=x>"},
				{"dead", "/group" + in + "&state=dead", "boom"},
				{"scheduled", "/group" + in + "&state=scheduled", "3f2b8c1e"},
				{"job", "/job" + in + "&id=" + dead, frame},
				{"letters", "/stream?key={" + q.settings.Stream + "}.dead", "boom"},
			} {
				b.Open(page[1])
				b.WaitForText(page[2])
				if text := b.Text(); strings.Contains(text, `\x0a`) || strings.Contains(text, frame) != (page[0] == "job") || strings.Contains(text, "XCLAIM") {
					t.Errorf("the page %s says:\n%s", page[0], text)
				}
				b.CheckLayout("queue-" + d.name + "-" + page[0])
			}
			for _, width := range []int64{400, 1280} {
				b.Emulate(width, "light")
				b.Open("/group" + in)
				if !browser.Ask[bool](b, `document.querySelector(".jobs tbody tr").getBoundingClientRect().bottom < innerHeight`) {
					t.Errorf("width %d: no job is visible without scrolling", width)
				}
			}

			q.finish("e")
			q.awaitCounts(counts{"acked": 3})
			w.stop()
			for _, state := range []string{"parked", "retrying", "dead"} {
				b.Open(fmt.Sprint("/group", in, "&state=", state))
				b.Click(".jobs input[name=id]")
				b.Press("Retry 1")
				b.WaitForText("Retried 1 job.")
			}
			b.Open("/group" + in + "&state=waiting")
			b.Click(".jobs input[name=id]")
			b.Press("Cancel 1")
			b.WaitForText("cannot be undone")
			b.Press("Cancel job")
			b.WaitForText("Cancelled job")
			if got := pairs(q.do("XQ.JOBS", q.settings.Stream, group)); got["waiting"] != int64(1) || got["cancelled"] != int64(1) || got["dead"] != int64(1) {
				t.Errorf("the counts are %v", got)
			}
		})
	}
}
