package errtext_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/millrace-io/millrace/internal/errtext"
)

const python = "Traceback (most recent call last):\n  File \"w.py\", line 3, in <module>\n    main()\n    ~~~~^^\nKeyError: 'to'"

func TestMessageOmitsTraceAndCauses(t *testing.T) {
	for text, want := range map[string]string{
		"":     "",
		"boom": "boom",
		"boom\n    at send (file:///w.mjs:3:9)\nCaused by: Error: root\n    at x (y)": "boom",
		"boom\nCaused by: root": "boom",
		"HTTP 502: <html>\r\n  <body>Bad gateway</body>\r\n</html>\n    at get (w.js:1:1)": "HTTP 502: <html> <body>Bad gateway</body> </html>",
		"[\n  {\"path\": \"to\"}\n]": `[ {"path": "to"} ]`,
		"ValueError: two\nlines\n  File \"w.py\", line 3, in f\nCaused by: OSError: x": "ValueError: two lines",
		"panic: nil map\ngoroutine 7 [running]:\nmain.f()\n\t/w.go:3":                  "panic: nil map",
		"java.io.IOException: reset\n\tat a.B.c(B.java:1)":                             "java.io.IOException: reset",
		"starting\n" + python: "KeyError: 'to'",
		"RuntimeError: child failed\n  File \"p.py\", line 1, in f\nCaused by: Error: " + python: "RuntimeError: child failed",
		"\n    at only (frames)": "at only (frames)",
	} {
		if got := errtext.Message(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestErrorOfAProgramBeginsWithItsMessage(t *testing.T) {
	for stderr, want := range map[string]string{
		"boom":                    "boom",
		"connecting\nerror: boom": "error: boom",
		python:                    "KeyError: 'to'",
		python[20:]:               "KeyError: 'to'",
		"w.js:1\nthrow e\n^\n\nError: boom\n    at f (w.js:1:7)\n\nNode.js v22": "Error: boom",
		"panic: nil map\n\ngoroutine 1 [running]:\nmain.f()":                    "panic: nil map",
		"curl: 502 <html>\n</html>":                                             "curl: 502 <html> </html>",
	} {
		text := errtext.OfProgram(stderr)
		if got := errtext.Message(text); got != want || !strings.HasSuffix(text, stderr) {
			t.Errorf("%q: the error is %q with the message %q, want %q", stderr, text, got, want)
		}
	}
}

func TestWithCausesOmitsOnlyTheTraces(t *testing.T) {
	for text, want := range map[string]string{
		"boom\n    at f (w.js:1:1)": "boom",
		"fetch failed\nCaused by: Error: refused\nCaused by: reset\n    at f (w.js:1:1)": "fetch failed; caused by: Error: refused; caused by: reset",
		"boom\nCaused by: root\nStack of cause 1:\n    at f (w.js:1:1)":                  "boom; caused by: root",
	} {
		if got := errtext.WithCauses(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestMessageSurvivesALongTrace(t *testing.T) {
	earlier := "Error: handled\n    at g (w.js:2:1)\n" + strings.Repeat("é working\n", 500)
	for stderr, want := range map[string]string{
		"Error: deep" + strings.Repeat("\n    at f (w.js:1:7)", 300) + "\n\nNode.js v22":           "Error: deep",
		"panic: deep\n\ngoroutine 1 [running]:" + strings.Repeat("\nmain.f()\n\t/w.go:3", 300):     "panic: deep",
		"Traceback:" + strings.Repeat("\n  File \"w.py\", line 3\n    f()", 300) + "\nKeyError: 1": "KeyError: 1",
		"boom": "boom",
	} {
		text := errtext.OfProgram(earlier + stderr)
		if got := errtext.Message(text); got != want || len(text) > 4<<10 || !utf8.ValidString(text) {
			t.Errorf("the error has %d bytes and the message %q, want %q", len(text), got, want)
		}
	}
}
