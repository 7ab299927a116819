package redisconn_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/millrace-io/millrace/internal/redisconn"
)

func TestListScheduledFallsBackOnlyWithoutWithCron(t *testing.T) {
	const (
		row    = "+a\r\n:5\r\n:0\r\n*2\r\n+f\r\n+v\r\n"
		syntax = "-ERR syntax error\r\n"
	)
	sent := []string{"XQ.SCHEDULED s - + WITHCRON", "XQ.SCHEDULED s - +"}
	for name, test := range map[string]struct {
		replies   []string
		rows, err string
	}{
		"current version":      {[]string{"*1\r\n*6\r\n" + row + "+@daily\r\n+UTC\r\n"}, "[[a 5 0 [f v] @daily UTC]]", ""},
		"version 0.4.0":        {[]string{syntax, "*2\r\n*4\r\n" + row + "*4\r\n" + row}, "[[a 5 0 [f v]  ] [a 5 0 [f v]  ]]", ""},
		"another error":        {[]string{"-NOPERM no\r\n"}, "[]", "NOPERM no"},
		"error after fallback": {[]string{syntax, "-CLUSTERDOWN no leader\r\n"}, "[]", "CLUSTERDOWN no leader"},
	} {
		c, received := scripted(test.replies...)
		do := func(args ...any) ([]any, error) {
			return c.Client.Do(t.Context(), append([]any{"XQ.SCHEDULED"}, args...)...).Slice()
		}
		rows, err := redisconn.ListScheduled(do, "s", "-", "+")
		if fmt.Sprint(rows) != test.rows || redisconn.ReplyOf(err) != test.err {
			t.Errorf("%s: got %q, %v", name, rows, err)
		}
		if got := received(); !slices.Equal(got, sent[:len(test.replies)]) {
			t.Errorf("%s: the server received %q", name, got)
		}
	}
}
