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
