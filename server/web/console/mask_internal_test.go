package console

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/display"
)

func TestMask(t *testing.T) {
	for reported, want := range map[display.Text]display.Text{
		"":                      "",
		"card declined: a face": "card declined: a face",
		"order 48213: amount 1,024.50 over the limit": "order <*>: amount <*> over the limit",
		"HTTP/1.1 503":                                 "HTTP/<*> 503",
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
	rest := display.Text(strings.Repeat(" at frame", 1<<17))
	if a, b := mask("job 7"+rest), mask("job 7000000"+rest); a != b || len(a) > maxCause+len("…") {
		t.Errorf("huge errors are masked as %s and %s", a, b)
	}
}

func TestMaskKeepsErrorCodes(t *testing.T) {
	for _, text := range []string{
		"HTTP 404 for order N", "http_503", "HTTP503", `{"statusCode": 429, "id": N}`, "404 Client Error for /orders/N",
		"order N: 503 Service Unavailable", "GET https://shop.example/N: 404", "upstream returned 502 after N ms", "exit status 137",
		"row N (SQLSTATE 40P01)", "order N not found", "zip code NN",
	} {
		reported := strings.ReplaceAll(text, "N", "404")
		want := strings.NewReplacer("NN", "<*>", "N", "<*>").Replace(text)
		if got := mask(display.Text(reported)); string(got) != want {
			t.Errorf("%s: %s, want %s", reported, got, want)
		}
	}
}
