package standalone

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// A long-running read-only script does not block the partition, and still sees the state as of its start. It can also be called by its
// hash.
func TestLongScriptThatReads(t *testing.T) {
	t.Parallel()
	c := node.NewServer(t, t.TempDir()).Client()
	node.MustDo(t, c, "SET", "k", "v")
	const long = "for i = 1, 300000 do end return redis.call('GET', KEYS[1])"
	hash := node.MustDo(t, c, "SCRIPT", "LOAD", long)
	for _, call := range [][]any{{"EVAL_RO", long, 1, "k"}, {"EVALSHA_RO", hash, 1, "k"}} {
		if v := node.MustDo(t, c, call...); v != "v" {
			t.Errorf("%s returns %v", call[0], v)
		}
	}
}

// SCRIPT KILL terminates a script that has only read, and returns an explanatory error for a script that has written.
func TestScriptKill(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	s := node.NewServer(t, t.TempDir())
	c, other := s.Client(), s.Client()
	const long = "for i = 1, 5e7 do end return 'done'"
	node.MustDo(t, c, "SCRIPT", "LOAD", long)
	for _, test := range []struct{ call, kill, then string }{
		{"EVAL_RO", "OK", "ERR Script killed by user with SCRIPT KILL"},
		{"EVAL", "UNKILLABLE", "done"},
	} {
		ended := make(chan string)
		go func() {
			v, err := other.Do(t.Context(), test.call, long, 0).Result()
			if err != nil {
				v = err
			}
			ended <- fmt.Sprint(v)
		}()
		var said string
		waittest.Until(t, "a script runs", func() bool {
			v, err := c.Do(t.Context(), "SCRIPT", "KILL").Result()
			if err != nil {
				v = err
			}
			said = fmt.Sprint(v)
			return !strings.HasPrefix(said, "NOTBUSY")
		})
		if then := <-ended; !strings.HasPrefix(said, test.kill) || !strings.HasPrefix(then, test.then) {
			t.Errorf("%s: SCRIPT KILL returns %q, the script %q", test.call, said, then)
		}
	}
}
