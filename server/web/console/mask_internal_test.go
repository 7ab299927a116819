package console

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestMask(t *testing.T) {
	for reported, want := range map[overview.Text]overview.Text{
		"":                      "",
		"card declined: a face": "card declined: a face",
		"order 48213: amount 1,024.50 over the limit":  "order <*>: amount <*> over the limit",
		"timed out after 1.5s":                         "timed out after <*>",
		"trace 0x1F a3f9c2 123456 deadbeef failed":     "trace <*> <*> <*> <*> failed",
		"no user 3F2504E0-abcd-11d3-face-0305e82c3301": "no user <*>",
		"no user abcdefab-abcd-abcd-abcd-abcdefabcdef": "no user <*>",
		"entry 1797935215140-0.":                       "entry <*>.",
		"read 10.0.0.7:51234->10.0.0.9:5432: reset":    "read <*>-><*>: reset",
		"dial [::1]:25, [fe80::abcd%eth0]:587":         "dial <*>, <*>",
		"dial smtp.example.com:587":                    "dial smtp.example.com:<*>",
		"charge ch_3MtwBwLkdIwHu7ix of worker7":        "charge ch_<*> of <*>",
		"\xff<b>7":                                     "\xff<b><*>",
	} {
		if got := mask(reported); got != want {
			t.Errorf("%s: %s, want %s", reported, got, want)
		}
	}
	rest := overview.Text(strings.Repeat(" at frame", 1<<17))
	if a, b := mask("job 7"+rest), mask("job 7000000"+rest); a != b || len(a) > maxCause+len("…") {
		t.Errorf("huge errors are masked as %s and %s", a, b)
	}
}
