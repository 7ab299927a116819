package migrate

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// fillRedis populates a Redis with a key of each type, in two databases, and with the other state that an import copies.
func fillRedis(t *testing.T, old goredis.Client) {
	t.Helper()
	pipe := old.Pipeline()
	for _, line := range strings.Split(strings.TrimSpace(`
SET string text
SET session ann PX 3600000
RPUSH list a b c
HSET hash f v g w
SADD set 1 2 3
SADD words x y z
ZADD zset 0.1 m 2 n
XADD stream 1-1 f v
XADD stream 2-1 f w
XGROUP CREATE stream crew 0
XREADGROUP GROUP crew w1 COUNT 1 STREAMS stream >
EVAL redis.call('SET','{s}a','1')redis.call('SET','{s}b','2')return(1) 0
SELECT 3
SET other 1
SELECT 0`), "\n") {
		pipe.Do(t.Context(), redisconn.Args(strings.Fields(line))...)
	}
	pipe.Do(t.Context(), "FUNCTION", "LOAD", "REPLACE", "#!lua name=lib\nredis.register_function('one', function() return 1 end)")
	pipe.Do(t.Context(), "ACL", "SETUSER", "bob", "on", ">secret", "~*", "+@all")
	if _, err := pipe.Exec(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// sameAnswers checks that the Redis and the node give the same replies to a set of queries.
func sameAnswers(t *testing.T, old, target goredis.Client, more ...string) {
	t.Helper()
	for _, question := range append(more,
		"GET string", "PEXPIRETIME session", "LRANGE list 0 -1", "HGETALL hash", "SMEMBERS set", "SCARD words", "ZRANGE zset 0 -1 WITHSCORES",
		"XRANGE stream - +", "XPENDING stream crew", "GET {s}b", "MGET far1 far2 far3",
	) {
		args := redisconn.Args(strings.Fields(question))
		want, err := old.Do(t.Context(), args...).Result()
		got, failed := target.Do(t.Context(), args...).Result()
		if err != nil || failed != nil || fmt.Sprint(comparable7(got)) != fmt.Sprint(comparable7(want)) {
			t.Errorf("%s: the Redis says %v, %v; the node %v, %v", question, want, err, got, failed)
		}
	}
	if got := node.MustDo(t, target, "FCALL", "one", 0); got != int64(1) {
		t.Errorf("the function returns %v", got)
	}
}

// cutter is a proxy that can break its connections.
type cutter struct {
	net.Listener
	mu   sync.Mutex
	open []net.Conn
}

func newCutter(t *testing.T, to string) *cutter {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := &cutter{Listener: listener}
	t.Cleanup(func() { _ = listener.Close(); c.cut() })
	go func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to)
			if err != nil {
				_ = in.Close()
				continue
			}
			c.mu.Lock()
			c.open = append(c.open, in, out)
			c.mu.Unlock()
			go func() { _, _ = io.Copy(in, out); _ = in.Close() }()
			go func() { _, _ = io.Copy(out, in); _ = out.Close() }()
		}
	}()
	return c
}

func (c *cutter) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.open {
		_ = conn.Close()
	}
	c.open = nil
}

// A Redis is imported while clients write to it, and while the replication link is repeatedly broken. After cutover the node has every
// write exactly once and in order, and the Redis rejects further writes.
func TestMoveARunningRedis(t *testing.T) {
	t.Parallel()
	for _, diskless := range []string{"yes", "no"} {
		t.Run("diskless="+diskless, func(t *testing.T) {
			if diskless == "no" {
				suite.Heavy(t, suite.Gate, "a further way for Redis to send its data")
			}
			addr := redistest.Start(t, "--repl-diskless-sync", diskless, "--repl-diskless-sync-delay", "0", "--repl-backlog-size", "64mb")
			old, p := redis.NewClient(&redis.Options{Addr: addr, MaxRetries: -1, ReadTimeout: waittest.Patience}), node.NewServer(t, t.TempDir())
			t.Cleanup(func() { _ = old.Close() })
			fillRedis(t, old)
			fillLarge(t, old)
			written, mixed := writeUntilFenced(t, old), mixUntilFenced(t, old, rand.New(rand.NewPCG(node.StartSeed(t), 1)))

			link := newCutter(t, addr)
			cmd := exec.CommandContext(t.Context(), node.Program(t), "import", "--from", "redis://"+link.Addr().String(), "--addr", p.Addr)
			enter, said := startTalking(t, cmd)
			said.waitFor("has caught up")
			random := rand.New(rand.NewPCG(node.StartSeed(t), 0))
			for range 3 {
				link.cut()
				said.waitFor("Replication link restored")
				_, _ = old.Do(t.Context(), "SET", fmt.Sprint("far", random.IntN(3)+1), random.Int()).Result()
			}
			if _, err := io.WriteString(enter, "\n"); err != nil {
				t.Fatal(err)
			}
			if err := said.end(); err != nil || !strings.Contains(said.String(), "Point your clients to "+p.Addr) {
				t.Fatalf("%v: %s", err, said)
			}

			<-mixed
			c := p.Client()
			sameAnswers(t, old, c, "XINFO GROUPS stream")
			sameData(t, node.PlainClient(t, addr), node.PlainClient(t, p.Addr))
			for key, n := range written() {
				all, err := c.LRange(t.Context(), key, 0, -1).Result()
				if err != nil || len(all) < n || len(all) > n+1 { // the last write may have been applied without a reply
					t.Fatalf("%s has %d elements, %d were written: %v", key, len(all), n, err)
				}
				for i, element := range all {
					if element != fmt.Sprint(i) {
						t.Fatalf("%s has %s at %d", key, element, i)
					}
				}
				if count := c.Get(t.Context(), "count:"+key).Val(); count != fmt.Sprint(len(all)) {
					t.Errorf("%s was counted %s times, and has %d elements", key, count, len(all))
				}
			}
			bob := goredis.Patient(&redis.Options{Addr: p.Addr, Username: "bob", Password: "secret"})
			defer bob.Close()
			if err := bob.Ping(t.Context()).Err(); err != nil {
				t.Errorf("bob did not come along: %v", err)
			}
			if out, err := node.RunProgram(t, "import", "--undo-fence", "--from", "redis://"+addr); err != nil || old.Set(t.Context(), "string", "new", 0).Err() != nil {
				t.Errorf("the fence stays: %v, %s", err, out)
			}
		})
	}
}

// A Redis that requires a password and a client certificate is imported with its users. It loses no data during the import, although
// its memory is full.
func TestImportASecuredFullRedis(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestMoveARunningRedis runs the same goroutines")
	t.Parallel()
	ca, secure := certtest.New(t), ports.Reserve(t)
	ca.Sign("old", nil)
	_, port, _ := net.SplitHostPort(secure)
	addr := redistest.Start(t, "--repl-diskless-sync-delay", "0", "--tls-port", port, "--tls-cert-file", ca.Path("old.pem"), "--tls-key-file", ca.Path("old.key"),
		"--tls-ca-cert-file", ca.Path("ca.pem"))
	old, p := goredis.Patient(&redis.Options{Addr: addr, Protocol: 2, PoolSize: 1}), node.NewServer(t, t.TempDir())
	defer old.Close()
	fillRedis(t, old)
	node.MustDo(t, old, "ACL", "SETUSER", "ann", "on", ">pw", "(~a:* +get)", "(~b:* +set)")
	node.MustDo(t, old, "CONFIG", "SET", "requirepass", "open sesame", "maxmemory", "1")
	keys := old.DBSize(t.Context()).Val()
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("open sesame\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"import", "--switch", "--addr", p.Addr, "--from", "rediss://" + secure, "--from-ca-cert", ca.Path("ca.pem"), "--from-cert", ca.Path("old.pem"), "--from-key", ca.Path("old.key")}
	if out, err := node.RunProgram(t, args...); err == nil || !strings.Contains(out, "NOAUTH") {
		t.Errorf("without the password: %v: %s", err, out)
	}
	if out, err := node.RunProgram(t, append(args, "--from-password-file", password)...); err != nil || strings.Contains(out, "sesame") {
		t.Fatalf("%v: %s", err, out)
	}
	c := node.PlainClient(t, p.Addr)
	sameData(t, old, c)
	if left := old.DBSize(t.Context()).Val(); left != keys {
		t.Errorf("the Redis has %d of %d keys", left, keys)
	}
	if got := node.MustDo(t, c, "ACL", "DRYRUN", "ann", "SET", "b:1", "v"); got != "OK" {
		t.Errorf("ann has lost her rights: %v", got)
	}
}

// writeUntilFenced writes to lists until the Redis rejects writes. The returned function waits for that, and returns the number of
// elements written to each list.
func writeUntilFenced(t *testing.T, old goredis.Client) func() map[string]int {
	var writers sync.WaitGroup
	var mu sync.Mutex
	written := map[string]int{}
	for w := range 4 {
		key := fmt.Sprint("writer", w)
		writers.Go(func() {
			n := 0
			for t.Context().Err() == nil {
				_, err := old.TxPipelined(context.WithoutCancel(t.Context()), func(tx redis.Pipeliner) error {
					tx.RPush(t.Context(), key, n)
					tx.Incr(t.Context(), "count:"+key)
					return nil
				})
				if err != nil {
					if !isFenced(err) && !errors.Is(err, context.Canceled) {
						t.Error(err)
					}
					break
				}
				n++
				keepPace(t, old, n)
			}
			mu.Lock()
			defer mu.Unlock()
			written[key] = n
		})
	}
	return func() map[string]int { writers.Wait(); return written }
}

// talk collects the output of a running program.
type talk struct {
	t     *testing.T
	ended chan error
	lines chan string
	all   strings.Builder
}

func (ta *talk) String() string { return ta.all.String() }

// waitFor waits for a line that contains text.
func (ta *talk) waitFor(text string) {
	ta.t.Helper()
	late := time.After(waittest.Patience)
	for {
		select {
		case line, more := <-ta.lines:
			ta.all.WriteString(line + "\n")
			if strings.Contains(line, text) {
				return
			}
			if !more {
				ta.t.Fatalf("it ended without %q:\n%s", text, ta)
			}
		case <-late:
			ta.t.Fatalf("it did not say %q:\n%s", text, ta)
		}
	}
}

// end waits for the program to exit, and collects its remaining output.
func (ta *talk) end() error {
	for line := range ta.lines {
		ta.all.WriteString(line + "\n")
	}
	return <-ta.ended
}

// startTalking starts a program, and returns its standard input and its output.
func startTalking(t *testing.T, cmd *exec.Cmd) (io.Writer, *talk) {
	t.Helper()
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	from, to := io.Pipe()
	cmd.Stdout, cmd.Stderr = to, to
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	said := &talk{t: t, ended: make(chan error, 1), lines: make(chan string, 10_000)}
	go func() {
		said.ended <- cmd.Wait()
		_ = to.Close()
	}()
	go func() {
		defer close(said.lines)
		for lines := bufio.NewScanner(from); lines.Scan(); {
			said.lines <- lines.Text()
		}
	}()
	return in, said
}

// Importing the AOF of a Redis gives the same replies, even if a crash left a truncated command at its end. A key whose TTL was
// repeatedly extended survives.
func TestImportAnAOF(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	old, p := goredis.Patient(&redis.Options{Addr: redistest.Start(t, "--appendonly", "yes", "--appendfsync", "always", "--dir", dir)}), node.NewServer(t, t.TempDir(), "--partitions", "3")
	t.Cleanup(func() { _ = old.Close() })
	fillRedis(t, old)
	node.MustDo(t, old, "EVAL", "redis.call('SET', 'short', 'v', 'PX', 1) return redis.call('PERSIST', 'short')", 0) // keys do not expire during a script
	if out, err := node.RunProgram(t, "import", "--from", dir, "--dry-run"); err != nil || !strings.Contains(out, "All data can be imported") {
		t.Errorf("%v: %s", err, out)
	}
	if out, err := node.RunProgram(t, "import", "--from", dir, "--addr", p.Addr); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	sameAnswers(t, old, p.Client())
	if got := p.Client().Get(t.Context(), "short").Val(); got != "v" {
		t.Errorf("a key that was prolonged in time is %q", got)
	}
	if out, err := node.RunProgram(t, "import", "--from", dir, "--addr", p.Addr); err == nil || !strings.Contains(out, "require an empty node") {
		t.Errorf("into a node with keys: %v: %s", err, out)
	}
}

// consoleImport is a password-protected Redis and a running import of it into a node.
type consoleImport struct {
	addr string // address of the Redis
	old  goredis.Client
	cmd  *exec.Cmd
	said *talk
}

func beginConsoleImport(t *testing.T, p *node.Server, flags ...string) *consoleImport {
	t.Helper()
	m := &consoleImport{addr: redistest.Start(t, "--repl-diskless-sync-delay", "0", "--requirepass", "sesame")}
	m.old = goredis.Patient(&redis.Options{Addr: m.addr, Password: "sesame", ClientName: "checkout", MaxRetries: -1})
	t.Cleanup(func() { _ = m.old.Close() })
	fillRedis(t, m.old)
	m.cmd = exec.CommandContext(t.Context(), node.Program(t), append([]string{"import", "--from", "redis://:sesame@" + m.addr, "--addr", p.Addr}, flags...)...)
	_, m.said = startTalking(t, m.cmd)
	return m
}

func TestImportNeedsNoRightToReport(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestMoveARunningRedis runs the same goroutines")
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	node.MustDo(t, p.Client(), "ACL", "SETUSER", "mover", "on", ">x", "~*", "&*", "+@all", "-millrace")
	m := beginConsoleImport(t, p, "--switch", "--user", "mover", "--password", "x")
	if err := m.said.end(); err != nil || strings.Contains(m.said.String(), "NOPERM") {
		t.Fatalf("%v: %s", err, m.said)
	}
	sameAnswers(t, m.old, p.Client())
}
