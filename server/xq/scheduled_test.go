package xq_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/xq"
)

func TestScheduledFallsBackOnlyWithoutWithCron(t *testing.T) {
	const (
		row    = "+a\r\n:5\r\n:0\r\n*2\r\n+f\r\n+v\r\n"
		syntax = "-ERR syntax error\r\n"
	)
	sent := []string{"XQ.SCHEDULED s - + AFTER x COUNT 2 WITHCRON", "XQ.SCHEDULED s - + AFTER x COUNT 2"}
	for name, test := range map[string]struct {
		replies   []string
		rows, err string
	}{
		"current version":      {[]string{"*1\r\n*6\r\n" + row + "+@daily\r\n+UTC\r\n"}, "[{a @daily UTC 5 0 [f v]}]", ""},
		"version 0.4.0":        {[]string{syntax, "*2\r\n*4\r\n" + row + "*4\r\n" + row}, "[{a   5 0 [f v]} {a   5 0 [f v]}]", ""},
		"another error":        {[]string{"-NOPERM no\r\n"}, "[]", "NOPERM no"},
		"error after fallback": {[]string{syntax, "-CLUSTERDOWN no leader\r\n"}, "[]", "CLUSTERDOWN no leader"},
	} {
		c, received := scripted(test.replies...)
		rows, err := c.Scheduled("s", "-", "x", 2)
		if fmt.Sprint(rows) != test.rows || redisconn.ReplyOf(err) != test.err {
			t.Errorf("%s: got %v, %v", name, rows, err)
		}
		if got := received(); !slices.Equal(got, sent[:len(test.replies)]) {
			t.Errorf("%s: the server received %q", name, got)
		}
	}
}

// scripted returns a client that receives these replies, and a function that lists its commands.
func scripted(replies ...string) (c xq.Client, received func() []string) {
	var commands []string
	c.Do = func(args ...any) *redis.Cmd {
		commands = append(commands, strings.TrimSpace(fmt.Sprintln(args...)))
		return redisconn.Value(redisconn.DecodeOwned([]byte(replies[len(commands)-1])))
	}
	return c, func() []string { return commands }
}
