package export

import (
	"bufio"
	"strings"
	"testing"
)

func TestLongLineIsReadOrRejectedEarly(t *testing.T) {
	for line, want := range map[string]string{ // a part of the error
		`{"v": "` + strings.Repeat("x", 900):          "",
		`{"v": "` + strings.Repeat(`\u0000\"\\`, 300): "",
		`{"v": "` + strings.Repeat("x", 5000):         "exceeds the limit",
		`{"v": "` + strings.Repeat(`\u`, 5000):        "exceeds the limit",
		`{"v": "` + strings.Repeat("\x00", 900):       "not text",
		`{"v": [` + strings.Repeat("0,", 400):         "between two strings",
	} {
		in := strings.NewReader(line + "\nnext")
		r := lineReader{in: bufio.NewReaderSize(in, 16), limits: lineLimits{size: 1000, between: 50, inMemory: 100}}
		got, err := r.next()
		switch {
		case want == "" && (err != nil || string(got) != line+"\n"):
			t.Errorf("%.20q: got %d bytes, %v", line, len(got), err)
		case want != "" && (err == nil || !strings.Contains(err.Error(), want) || in.Len() == 0 || len(r.line) > 200):
			t.Errorf("%.20q: %v, with %d bytes unread and %d in memory", line, err, in.Len(), len(r.line))
		}
	}
}
