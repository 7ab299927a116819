package admin

import (
	"testing"

	"github.com/millrace-io/millrace/internal/display"
)

func TestListsShowTheMessageOfAStackTrace(t *testing.T) {
	for _, trace := range []display.Text{"Error: boom\n\tat f.js:3", "Traceback:\r\n  File f.py\r\nError: boom\r\n\r\n"} {
		if got := shortError(trace); got != "Error: boom" {
			t.Errorf("%q is shown as %q", string(trace), got)
		}
	}
}

func TestStackTraceOfAJobIsIndentedAndEscaped(t *testing.T) {
	j := Job{State: "dead", Error: "bad\x1b\r\n\tat f\n\nstate  done\n"}
	want := "state  dead\nerror  bad\\x1b\n           at f\n       state  done\n"
	if got := j.String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
