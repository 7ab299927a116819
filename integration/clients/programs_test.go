package clients

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// These tests run the programs in the clients directory, each written in the language of its library.

// node-redis before 5.10 is excluded: if the server dies while the library is connecting, as happens here, the library never retries,
// even against Redis.
func TestClientNodeRedis(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	runNode(t, "node-redis.mjs", "redis", "redis5")
}

func TestClientIORedis(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	runNode(t, "ioredis.mjs", "ioredis", "ioredis5")
}

// runNode runs a program with each version of its library.
func runNode(t *testing.T, program string, versions ...string) {
	dir := node.InstallPrograms(t, node.RedisPrograms)
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			external(dir, "node", program, version).run(t, external(dir, "node", program, version, "cluster"))
		})
	}
}

// The client-side cache of node-redis serves a value until another client changes the key.
func TestClientNodeCache(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	dir := node.InstallPrograms(t, node.RedisPrograms)
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		d := startProgram(t.Context(), t, dir, p.Addr, "node", "node-redis-cache.mjs", "redis")
		s := &clientRun{t: t, p: p, d: d}
		c := p.Client()
		hits := 0
		get := func() (value string) {
			s.answer("k")
			if _, err := fmt.Sscan(s.expectLine("VALUE"), &value, &hits); err != nil {
				t.Fatal(err)
			}
			return value
		}
		for n := range 20 {
			want := fmt.Sprint("value", n)
			node.MustDo(t, c, "SET", "k", want)
			waittest.Until(t, want+" arrives", func() bool { return get() == want })
			before := hits
			if got := get(); got != want || hits != before+1 {
				t.Fatalf("the next GET: %q, %d hits behind %d", got, hits, before)
			}
		}
	})
}

// The scan iterators of node-redis return all keys, and all elements of large collections. Version 4 stores cursors as JavaScript
// numbers.
func TestClientNodeScan(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	dir := node.InstallPrograms(t, node.RedisPrograms)
	const keys, members = 5000, 2000
	p := node.NewServer(t, t.TempDir(), "--partitions", "128")
	c := p.Client()
	pipe := c.Pipeline()
	for n := range keys - 3 {
		pipe.Set(t.Context(), fmt.Sprint("key", n), "", 0)
	}
	for n := range members {
		pipe.HSet(t.Context(), "h", fmt.Sprint("field", n), "")
		pipe.SAdd(t.Context(), "s", fmt.Sprint("member", n))
		pipe.ZAdd(t.Context(), "z", redis.Z{Score: float64(n), Member: fmt.Sprint("member", n)})
	}
	if _, err := pipe.Exec(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, version := range []string{"redis4", "redis5", "redis"} {
		t.Run(version, func(t *testing.T) {
			s := &clientRun{t: t, p: p, d: startProgram(t.Context(), t, dir, p.Addr, "node", "node-redis-scan.mjs", version)}
			node.CheckResult(t, "found", s.expectLine("FOUND"), nil, fmt.Sprint(keys, members, members, members))
			s.end()
		})
	}
}

func TestClientRedisPy(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	needs(t, "python3-redis", "/usr/bin/python3", "-c", "import redis.cluster")
	external(".", "/usr/bin/python3", "redis_py.py").run(t, external(".", "/usr/bin/python3", "redis_py.py", "cluster"))
}

func TestClientPerl(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	needs(t, "libredis-perl", "/usr/bin/perl", "-MRedis", "-MJSON::PP", "-e", "1")
	external(".", "/usr/bin/perl", "perl_redis.pl").run(t, nil)
}

func TestClientRuby(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	needs(t, "ruby-redis", "/usr/bin/ruby", "-e", "require 'redis'")
	external(".", "/usr/bin/ruby", "ruby_redis.rb").run(t, nil)
}

func TestClientPHP(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	needs(t, "php-redis", "/usr/bin/php", "-r", "exit(extension_loaded('redis') ? 0 : 1);")
	external(".", "/usr/bin/php", "phpredis.php").run(t, nil)
}

// needs skips the test if the check command does not find the library, and names the Debian package that provides it.
func needs(t *testing.T, debian string, check ...string) {
	t.Helper()
	suite.Uncached()
	if out, err := exec.CommandContext(t.Context(), check[0], check[1:]...).CombinedOutput(); err != nil {
		suite.Missing(t, "Debian's %s is not installed: %s: %v %s", debian, check[0], err, node.LastLine(string(out)))
	}
}

// external returns a client program in another language. It runs in dir, with host and port appended to its arguments.
func external(dir string, command ...string) program {
	return func(ctx context.Context, t *testing.T, addr string) *dialogue {
		return startProgram(ctx, t, dir, addr, command...)
	}
}

func startProgram(ctx context.Context, t *testing.T, dir, addr string, command ...string) *dialogue {
	t.Helper()
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(ctx, command[0], append(command[1:], host, port)...)
	cmd.Dir = dir
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	d := &dialogue{said: make(chan string), answers: stdin}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		d.read(ctx, stdout)
		if err := cmd.Wait(); err != nil {
			d.setTrouble(fmt.Sprintf("%v\n%s", err, stderr.String()))
		}
		close(d.said)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // after a successful run it has already exited
		<-ended
	})
	return d
}

// read forwards the program's output lines until EOF.
func (d *dialogue) read(ctx context.Context, r io.Reader) {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		select {
		case d.said <- lines.Text():
		case <-ctx.Done():
			return
		}
	}
}
