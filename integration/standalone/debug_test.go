package standalone

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// DEBUG is disabled by default. That error takes precedence over the authentication error, but not over arity errors.
func TestDebugIsOffByDefault(t *testing.T) {
	t.Parallel()
	const refused = "-ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you can run it from a local connection, " +
		"otherwise you need to set this option in the configuration file, and then restart the server.\r\n"
	node.OnEachListener(t, []string{"--requirepass", "pw"}, func(t *testing.T, p *node.Server) {
		c := node.DialRaw(t, p.Addr)
		c.Send("DEBUG SLEEP 0\r\nDEBUG\r\nAUTH pw\r\nDEBUG FOO\r\nCONFIG GET enable-debug-command\r\nCONFIG SET enable-debug-command yes\r\n")
		c.Expect(refused+"-ERR wrong number of arguments for 'debug' command\r\n+OK\r\n"+refused+
			"*2\r\n$20\r\nenable-debug-command\r\n$2\r\nno\r\n"+
			"-ERR CONFIG SET failed (possibly related to argument 'enable-debug-command') - can't set immutable config\r\n", false, false)
	})
}

// DEBUG RELOAD restores the same state from the snapshot and the log. WATCH, blocked clients and the next ID are not affected.
func TestDebugReload(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"LOADAOF", "RELOAD", "RELOAD NOSAVE"} {
		t.Run(command, func(t *testing.T) {
			node.OnEachListener(t, []string{"--enable-debug-command", "yes"}, func(t *testing.T, p *node.Server) {
				c := p.Client()
				fillForReload(t, c, 0)
				node.MustDo(t, c, "SAVE")
				fillForReload(t, c, 1)
				digest := do(t, c, "DEBUG", "DIGEST")

				watcher := node.DialRaw(t, p.Addr)
				watcher.Send("WATCH string1\r\nMULTI\r\n")
				watcher.Expect("+OK\r\n+OK\r\n", false, false)
				waiter := node.DialRaw(t, p.Addr)
				waiter.Send("XREAD BLOCK 0 STREAMS other $\r\n")
				p.AwaitBlocked(c, 1)

				for range 2 {
					var args []any
					for _, word := range strings.Fields("DEBUG " + command) {
						args = append(args, word)
					}
					node.MustDo(t, c, args...)
					if got := do(t, c, "DEBUG", "DIGEST"); got != digest {
						t.Errorf("digest %v, before %v", got, digest)
					}
				}
				watcher.Send("EXEC\r\n")
				watcher.Expect("*0\r\n", false, false)
				node.MustDo(t, c, "XADD", "other", "5-5", "f", "v")
				waiter.Expect("*1\r\n*2\r\n$5\r\nother\r\n*1\r\n*2\r\n$3\r\n5-5\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n", false, false)
				if got := do(t, c, "DEBUG", "DIGEST"); got == digest {
					t.Error("the digest is the same with one more stream")
				}
			})
		})
	}
}

func fillForReload(t *testing.T, c goredis.Client, n int) {
	t.Helper()
	s := fmt.Sprint("stream", n)
	node.MustDo(t, c, "SET", fmt.Sprint("string", n), "v", "EX", 1000)
	node.MustDo(t, c, "APPEND", "edited", "x")
	pipe := c.Pipeline()
	for i := range 300 {
		pipe.Do(t.Context(), "XADD", s, "*", "f", i)
	}
	if _, err := pipe.Exec(t.Context()); err != nil {
		t.Fatal(err)
	}
	node.MustDo(t, c, "XGROUP", "CREATE", s, "g", "0")
	node.MustDo(t, c, "XREADGROUP", "GROUP", "g", "ann", "COUNT", 50, "STREAMS", s, ">")
	node.MustDo(t, c, "XTRIM", s, "MAXLEN", 270)
}

func do(t *testing.T, c goredis.Client, args ...any) any {
	t.Helper()
	v, err := c.Do(t.Context(), args...).Result()
	if err != nil {
		t.Fatalf("%v: %v", args, err)
	}
	return v
}

// DEBUG SLEEP delays its own client and commands on keys, but no other connection. It does not block shutdown.
func TestDebugSleep(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, []string{"--enable-debug-command", "yes"}, func(t *testing.T, p *node.Server) {
		sleeper, other := node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)
		started := time.Now()
		sleeper.Send("DEBUG SLEEP 0.3\r\nPING\r\n")
		sleeper.Expect("+OK\r\n+PONG\r\n", false, false)
		if took := time.Since(started); took < 300*time.Millisecond {
			t.Errorf("took %v", took)
		}
		sleeper.Send("DEBUG SLEEP 3600\r\n")
		waittest.Until(t, "it sleeps", func() bool {
			c := redis.NewClient(&redis.Options{Addr: p.Addr, MaxRetries: -1, ReadTimeout: 100 * time.Millisecond})
			defer c.Close()
			return c.Get(context.Background(), "k").Err() != redis.Nil
		})
		other.Send("PING\r\n")
		other.Expect("+PONG\r\n", false, false)
		p.MustStop()
	})
}

func TestDebugAttribute(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--enable-debug-command", "yes")
	c := node.DialRaw(t, p.Addr)
	const reply = "$39\r\nSome real reply following the attribute\r\n"
	c.Send("DEBUG PROTOCOL attrib\r\nDEBUG PROTOCOL push\r\n")
	c.Expect(reply+"-ERR RESP2 is not supported by this command\r\n", false, false)
}
