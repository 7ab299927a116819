package export_test

import (
	"io"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/server/migrate/export"
)

// exportWith returns what an export has written, and the error of its end.
func (n *node) exportWith(t *testing.T, o export.Options) (string, error) {
	var file strings.Builder
	w := export.NewWriter(&file, o, now)
	must.OK(t, w.Partition(n.machine.State().View()))
	err := w.Close()
	return file.String(), err
}

func TestExportNeedsTheVersionForSomeFields(t *testing.T) {
	for _, row := range []struct {
		program    string
		size       int
		backLength string // empty if the export must fail
	}{
		{"", 16377, "\x7f\xfe"},
		{"", 16378, ""},
		{"", 16379, "\x01\x80\x80"},
		{"", 2097146, ""},
		{"7", 16378, "\x00\xff\xff"},
		{"7.0", 16378, "\x00\xff\xff"},
		{"8", 16377, "\x7f\xfe"},
		{"8", 16378, ""},
		{"8.6", 16378, "\x00\xff\xff"},
		{"8.8", 16378, "\x7f\xff"},
		{"valkey", 16377, "\x7f\xfe"},
		{"valkey", 16378, ""},
		{"valkey-9", 16378, ""},
		{"valkey-9.0", 16378, "\x00\xff\xff"},
		{"Valkey-9.1.0", 16378, "\x7f\xff"},
	} {
		text := strings.Repeat("x", row.size)
		for place, field := range map[string][2]string{"name": {text, "v"}, "value": {"f", text}} {
			n := newNode(t)
			n.do(0, "XADD", "s", "1", field[0], field[1])
			o := must.Get(export.For(row.program))(t)
			o.Match = "*"

			file, err := n.exportWith(t, o)
			switch {
			case row.backLength == "":
				if err == nil || !strings.Contains(err.Error(), "--for") {
					t.Errorf("%q, %s of %d bytes: got %v, want an error that names --for", row.program, place, row.size, err)
				}
			case err != nil || !strings.Contains(file, "xxx"+row.backLength):
				t.Errorf("%q, %s of %d bytes: error %v, or a wrong encoding", row.program, place, row.size, err)
			}
		}
	}
}

// SYNC has no way to ask for the version, or to accept a loss.
func TestExportForSyncOnlyCountsFieldsAndJobs(t *testing.T) {
	n := withWorkflows(t)
	n.do(0, "XADD", "s", "1", "f", strings.Repeat("x", 16378))

	w := export.NewWriter(io.Discard, export.Options{Match: "*", For: rdb.For70}, now)
	must.OK(t, w.Partition(n.machine.State().View()))
	must.OK(t, w.Close())

	lost := strings.Join(w.Lost(), "\n")
	for _, want := range []string{"crash Redis 8.8", "scheduled entries: 1", "will never run: 4"} {
		if !strings.Contains(lost, want) {
			t.Errorf("the losses lack %q:\n%s", want, lost)
		}
	}
}

func TestExportFailsOnlyIfItLosesJobs(t *testing.T) {
	const (
		delayed = "XQ.SCHEDULE jobs later AT 4102444800000 * f v"
		step    = "XQ.SCHEDULE jobs first AFTER g 0 * f v"
		read    = "XREADGROUP GROUP g c STREAMS jobs >"
	)
	for _, row := range []struct {
		name, commands, match string
		version               rdb.Version
		want                  string // in the error
	}{
		{"delayed job", delayed, "*", rdb.For88, "jobs (1)"},
		{"recurring job", "XQ.SCHEDULE jobs yearly CRON @yearly * f v", "*", rdb.For70, "jobs (1)"},
		{"waiting step", step + "; XQ.SCHEDULE jobs second AFTER g 1 first * f v", "*", rdb.For70, "wait (1)"},
		{"JSON lines", delayed, "*", 0, ""},
		{"other keys", delayed, "other", rdb.For70, ""},
		{"cancelled job", delayed + "; XQ.CANCEL jobs later", "*", rdb.For70, ""},
		{"released step", step, "*", rdb.For70, ""},
		{"settings and history", "XADD jobs 1 f v;" + read + "; XQ.ACK jobs g 1 result; XQ.PAUSE jobs g", "*", rdb.For70, ""},
		{"delayed retry", "XADD jobs 1 f v;" + read + "; XQ.NACK jobs g c FAIL IDS 1 1 DELAY 3600000", "*", rdb.For70, ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			n := newNode(t)
			n.run("XGROUP CREATE jobs g 0 MKSTREAM; XQ.SET jobs GROUP g ACKWAIT 60000 HISTORY 60000;" + row.commands)
			n.maintain()

			_, err := n.exportWith(t, export.Options{Match: row.match, For: row.version, AllJobs: true})
			if row.want == "" {
				must.OK(t, err)
			} else if err == nil || !strings.Contains(err.Error(), row.want) {
				t.Errorf("got %v, want an error with %q", err, row.want)
			}
		})
	}
}
