package export_test

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/server/migrate/export"
)

// run runs commands that are separated by semicolons, and returns the last reply on one line.
func (n *node) run(lines string) (reply string) {
	for line := range strings.SplitSeq(lines, ";") {
		var args []any
		for _, arg := range strings.Fields(line) {
			args = append(args, arg)
		}
		reply = n.do(0, args...)
	}
	return strings.ReplaceAll(reply, "\r\n", " ")
}

// Job 2 waits behind job 1, so it is exported as pending without a consumer.
func TestExportedQueueKeepsItsPendingJobs(t *testing.T) {
	const read = "XREADGROUP GROUP g c STREAMS jobs >"
	for _, row := range []struct {
		name        string
		level       uint32
		then        string
		lost, group string
	}{
		{"level 3", 3, "XACK jobs g 1 3", "", ":2 $17 last-delivered-id $3 4-0 $12 entries-read :4 $3 lag :0"},
		{"level 4", 4, "XACK jobs g 1 3", "", ":2 $17 last-delivered-id $3 4-0 $12 entries-read :4 $3 lag :0"},
		{"level 5", 5, "XACK jobs g 1 3", "", ":1 $17 last-delivered-id $3 3-0 $12 entries-read :3 $3 lag :1"},
		{"canceled", 6, "XQ.ABORT jobs 1", "", ":2 $17 last-delivered-id $3 3-0"},
		{"records", 6, "XQ.ALTER jobs GROUP g HISTORY 9000; XQ.ACK jobs g 1 result", "results, errors and progress: 1", ":2 $17 last-delivered-id $3 3-0"},
		{"parked", 5, "XNACK jobs g FATAL IDS 1 1", "", ":3 $17 last-delivered-id $3 3-0"},
	} {
		t.Run(row.name, func(t *testing.T) {
			from, to := newNodeAt(t, row.level), newNode(t)
			from.run(`XADD jobs 1 k a; XADD jobs 2 k a; XADD jobs 3 k b; XADD jobs 4 k b; XGROUP CREATE jobs g 0;
				XQ.SET jobs GROUP g ACKWAIT 1000 ORDERBY k;` + read + ";" + row.then)
			var file strings.Builder
			w := export.NewWriter(&file, export.Options{Match: "*"}, now)
			must.OK(t, w.Partition(from.machine.State().View()))
			must.OK(t, w.Close())
			must.OK(t, to.load(file.String()))
			if lost := strings.Join(w.Lost(), "; "); !strings.Contains(lost, row.lost) {
				t.Errorf("the losses are %q, want %q", lost, row.lost)
			}
			if group := to.run("XINFO GROUPS jobs"); !strings.Contains(group, "pending "+row.group) {
				t.Errorf("the group is %q, want %q", group, row.group)
			}
		})
	}
}

func TestExportToRedisCountsRepeatedAndDelayedJobs(t *testing.T) {
	n := newNode(t)
	n.run(`XADD jobs 1 k a; XADD jobs 2 k a; XADD jobs 3 k b; XADD jobs 4 k c; XGROUP CREATE jobs g 0;
		XQ.SET jobs GROUP g ACKWAIT 1000 ORDERBY k DEADLETTER 3 {jobs}.dead EXPIRE 9000000000000;
		XREADGROUP GROUP g c STREAMS jobs >; XACK jobs g 3 4; XQ.NACK jobs g c FAIL IDS 1 1 DELAY 3600000`)
	w := export.NewWriter(io.Discard, export.Options{Match: "*", For: rdb.For88}, now)
	must.OK(t, w.Partition(n.machine.State().View()))
	must.OK(t, w.Close())
	want := regexp.MustCompile(`(?s)acknowledged[^\n]*again: 2\n.*DELAY[^\n]*: 1$`)
	if lost := strings.Join(w.Lost(), "\n"); !want.MatchString(lost) {
		t.Errorf("the losses are:\n%s", lost)
	}
}

// drain acknowledges the pending jobs, runs the others one at a time, and returns their IDs.
func (n *node) drain(pending string) (ids []string) {
	n.run("XACK jobs g " + pending)
	for {
		id := regexp.MustCompile(`\d+-0`).FindString(n.run("XREADGROUP GROUP g c COUNT 1 STREAMS jobs >"))
		if id == "" {
			return ids
		}
		n.run("XACK jobs g " + id)
		ids = append(ids, id)
	}
}

func TestFinishedJobsStayFinishedAfterAnImport(t *testing.T) {
	const read = "XREADGROUP GROUP g c COUNT 3 STREAMS jobs >"
	for rules, want := range map[string]string{
		"ORDERBY k":                      "2-0 3-0",
		"ORDERBY k BATCH 1 EXCLUSIVE":    "2-0 3-0",
		"ORDERBY k FILTER wanted yes":    "3-0",
		"FAIRBY k":                       "2-0 3-0",
		"FAIRBY k KEYLIMIT 1":            "2-0 3-0",
		"PRIORITYBY k":                   "2-0 3-0",
		"PRIORITYBY k FILTER wanted yes": "3-0",
	} {
		for _, level := range []uint32{4, feature.Newest} {
			t.Run(fmt.Sprint(rules, " at level ", level), func(t *testing.T) {
				from, to := newNodeAt(t, level), newNode(t)
				from.run(`XADD jobs 1 k 1 wanted yes; XADD jobs 2 k 1 wanted no; XADD jobs 3 k 1 wanted yes; XADD jobs 4 k 2 wanted yes;
					XADD jobs 5 k 3 wanted yes; XGROUP CREATE jobs g 0; XQ.SET jobs GROUP g ACKWAIT 600000 ` + rules)
				from.run(read + "; XACK jobs g 4 5")
				file, _ := from.lines()
				must.OK(t, to.load(file))
				got := to.drain("1")
				if strings.Join(got, " ") != want {
					t.Errorf("the jobs %v have run, want %s; the export is:\n%s", got, want, file)
				}
			})
		}
	}
}

func TestImportedQueueKeepsItsOrder(t *testing.T) {
	for then, want := range map[string]string{"XACK jobs g 9": "", "XNACK jobs g FAIL IDS 1 1": "1-0 2-0 4-0"} {
		from, to := newNode(t), newNode(t)
		from.run(`XADD jobs 1 k a; XADD jobs 2 k a; XADD jobs 3 k b; XADD jobs 4 k a; XGROUP CREATE jobs g 0;
			XQ.SET jobs GROUP g ACKWAIT 600000 ORDERBY k; XREADGROUP GROUP g c STREAMS jobs >; XACK jobs g 3;` + then)
		file, _ := from.lines()
		must.OK(t, to.load(file))
		if got := strings.Join(to.drain("9"), " "); got != want {
			t.Errorf("after %s, the jobs %q have run, want %q", then, got, want)
		}
	}
}

func TestParkedJobSurvivesRoundingByJq(t *testing.T) {
	const exact = `"deliveries": 9223372036854775807`
	from := newNode(t)
	from.run("XADD jobs 1 k a; XGROUP CREATE jobs g 0; XNACK jobs g FATAL IDS 1 1 FORCE")
	file, _ := from.lines()
	for _, rounded := range []string{"9223372036854776000", "9.223372036854776e+18"} {
		to := newNode(t)
		must.OK(t, to.load(strings.Replace(file, exact, `"deliveries": `+rounded, 1)))
		if again, _ := to.lines(); again != file || !strings.Contains(again, exact) {
			t.Errorf("got\n%s\nwant\n%s", again, file)
		}
	}
}

func TestExportNamesTheQueuesThatLoseTheirSettings(t *testing.T) {
	n := newNode(t)
	n.run("SET text a; XGROUP CREATE jobs audit 0 MKSTREAM; XQ.SET jobs GROUP audit CONSUMERIDLE 60000")
	for i := range 102 {
		n.run(fmt.Sprintf("XGROUP CREATE jobs g%03d 0; XQ.SET jobs GROUP g%03[1]d ACKWAIT 1000", i))
	}
	w := export.NewWriter(io.Discard, export.Options{Match: "*", For: rdb.For70}, now)
	must.OK(t, w.Partition(n.machine.State().View()))
	must.OK(t, w.Close())
	lost := strings.Join(w.Lost(), "\n")
	for _, want := range []string{"dead letters: 102\n  group \"g000\" of \"jobs\" in database 0\n", "\n  and 2 more"} {
		if !strings.Contains(lost, want) {
			t.Errorf("the losses lack %q:\n%s", want, lost)
		}
	}
}

func TestLinesKeepQueueSettings(t *testing.T) {
	from, to := newNode(t), newNode(t)
	from.run(`XADD jobs 1 k a; XADD jobs 2 k b; XQ.SET jobs MAXLEN 9 MAXBYTES 9000 MAXAGE 9000000000000 ACKED REFUSE 8 REFUSEBYTES 8000;
		XGROUP CREATE jobs ordered 0; XGROUP CREATE jobs fair 0; XGROUP CREATE jobs parks 0; XGROUP CREATE jobs plain 0;
		XQ.SET jobs GROUP ordered ACKWAIT 1000 BACKOFF 5 50 DEADLETTER 3 {jobs}.dead ORDERBY k BATCH 2 KEYRATE 1 100 EXPIRE 9000000000000 EXCLUSIVE;
		XQ.SET jobs GROUP fair ACKWAIT 1000 FAIRBY k KEYLIMIT 2 MAXINFLIGHT 7 RATE 5 100 CONSUMERIDLE 60000 GROUPIDLE 70000;
		XQ.SET jobs GROUP parks ACKWAIT 1000 PRIORITYBY k FILTER k a* FILTER k *;
		XREADGROUP GROUP parks c STREAMS jobs >; XNACK jobs parks FATAL IDS 1 1; XQ.PAUSE jobs ordered; XQ.PAUSE jobs plain 5000`)
	var file strings.Builder
	w := export.NewWriter(&file, export.Options{Match: "*"}, now)
	must.OK(t, w.Partition(from.machine.State().View()))
	must.OK(t, w.Close())
	if lost := w.Lost(); len(lost) != 1 || !strings.HasSuffix(lost[0], "errors and progress: 1") { // of the parked job
		t.Errorf("lost %q", lost)
	}
	must.OK(t, to.load(file.String()))
	to.run("XREADGROUP GROUP parks c STREAMS jobs >")
	settings := regexp.MustCompile(`settings \*\d+( \$\d+ [^a-z ]\S*| \$\d+ a?[k*])*|(parked|paused\S*) \S+`)
	got, want := settings.FindAllString(to.run("XQ.INFO jobs"), -1), settings.FindAllString(from.run("XQ.INFO jobs"), -1)
	if len(want) < 5 || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got\n%q\nwant\n%q", got, want)
	}
	golden, err := os.ReadFile("testdata/settings.jsonl")
	if err != nil || file.String() != string(golden) {
		t.Errorf("the export differs from the golden file (%v):\n%s", err, &file)
	}
}

func TestExportOmitsAndCountsReplacedEntriesOfDeletedKeys(t *testing.T) {
	n := newNode(t)
	n.run(`XQ.SET feed COMPACTBY k TOMBSTONE gone; XADD feed 1 k a; XADD feed 2 k a; XADD feed 3 k a; XDEL feed 3;
		XADD feed 4 k b; XADD feed 5 k b; XADD feed 6 k c; XADD feed 7 k c gone 1; XADD feed 8 other field;
		XADD feed 9 k d gone 1; XADD feed 10 k d; XDEL feed 10`)
	var file strings.Builder
	w := export.NewWriter(&file, export.Options{Match: "*"}, now)
	must.OK(t, w.Partition(n.machine.State().View()))
	must.OK(t, w.Close())
	if lost := w.Lost(); len(lost) != 1 || !regexp.MustCompile(`^replaced entries.*: 2$`).MatchString(lost[0]) {
		t.Errorf("lost %q", lost)
	}
	golden := string(must.Get(os.ReadFile("testdata/compacted.jsonl"))(t))
	if file.String() != golden {
		t.Errorf("the export differs from the golden file:\n%s", &file)
	}
	to := newNode(t)
	must.OK(t, to.load(golden))
	if again, _ := to.lines(); again != golden {
		t.Errorf("after an import, the export is:\n%s", again)
	}
}
