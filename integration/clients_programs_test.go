package integration

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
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
	trial(t)
	t.Parallel()
	runNode(t, "node-redis.mjs", "redis", "redis5")
}

func TestClientIORedis(t *testing.T) {
	trial(t)
	t.Parallel()
	runNode(t, "ioredis.mjs", "ioredis", "ioredis5")
}

// runNode runs a program with each version of its library.
func runNode(t *testing.T, program string, versions ...string) {
	dir := installNode(t, redisPrograms)
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			external(dir, "node", program, version).run(t, external(dir, "node", program, version, "cluster"))
		})
	}
}

// The client-side cache of node-redis serves a value until another client changes the key.
func TestClientNodeCache(t *testing.T) {
	trial(t)
	t.Parallel()
	dir := installNode(t, redisPrograms)
	onBoth(t, nil, func(t *testing.T, p *process) {
		d := startProgram(t.Context(), t, dir, p.Addr, "node", "node-redis-cache.mjs", "redis")
		s := &clientRun{t: t, p: p, d: d}
		c := p.client()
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
			mustDo(t, c, "SET", "k", want)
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
	trial(t)
	t.Parallel()
	dir := installNode(t, redisPrograms)
	const keys, members = 5000, 2000
	p := serve(t, t.TempDir(), "--partitions", "128")
	c := p.client()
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
			is(t, "found", s.expectLine("FOUND"), nil, fmt.Sprint(keys, members, members, members))
			s.end()
		})
	}
}

// redisPrograms, apiPrograms and otherPrograms each return a directory of Node.js programs with their dependencies installed.
var redisPrograms, apiPrograms, otherPrograms = nodePrograms("node"), nodePrograms("api"), nodePrograms("programs")

// nodePrograms installs a copy of a directory under clients, with the dependency versions of its lock file. The copy is removed
// together with the binary under test. Install scripts are disabled, because some would download more.
func nodePrograms(name string) func(t *testing.T) (dir string, err error) {
	var (
		once sync.Once
		dir  string
		err  error
	)
	return func(t *testing.T) (string, error) {
		scratch := filepath.Dir(node.Program(t))
		once.Do(func() {
			dir = filepath.Join(scratch, name)
			err = npmInstall(dir, name)
		})
		return dir, err
	}
}

func npmInstall(dir, name string) error {
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("clients", name))); err != nil {
		return err
	}
	cmd := exec.Command("npm", "ci", "--no-audit", "--no-fund", "--prefer-offline", "--ignore-scripts")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("npm ci: %w: %s", err, lastLine(string(out)))
	}
	return nil
}

// installNode returns the directory of the Node.js programs, or skips the test.
func installNode(t *testing.T, programs func(*testing.T) (string, error)) (dir string) {
	t.Helper()
	suite.Tool(t, "npm")
	suite.Tool(t, "node")
	if err := exec.CommandContext(t.Context(), "node", "-e", "process.exit(parseInt(process.versions.node) < 20 ? 1 : 0)").Run(); err != nil {
		suite.Missing(t, "the clients need node 20")
	}
	dir, err := programs(t)
	if err != nil {
		suite.Missing(t, "%v", err)
	}
	return dir
}

func TestClientRedisPy(t *testing.T) {
	trial(t)
	t.Parallel()
	needs(t, "python3-redis", "/usr/bin/python3", "-c", "import redis.cluster")
	external("clients", "/usr/bin/python3", "redis_py.py").run(t, external("clients", "/usr/bin/python3", "redis_py.py", "cluster"))
}

func TestClientPerl(t *testing.T) {
	trial(t)
	t.Parallel()
	needs(t, "libredis-perl", "/usr/bin/perl", "-MRedis", "-MJSON::PP", "-e", "1")
	external("clients", "/usr/bin/perl", "perl_redis.pl").run(t, nil)
}

func TestClientRuby(t *testing.T) {
	trial(t)
	t.Parallel()
	needs(t, "ruby-redis", "/usr/bin/ruby", "-e", "require 'redis'")
	external("clients", "/usr/bin/ruby", "ruby_redis.rb").run(t, nil)
}

func TestClientPHP(t *testing.T) {
	trial(t)
	t.Parallel()
	needs(t, "php-redis", "/usr/bin/php", "-r", "exit(extension_loaded('redis') ? 0 : 1);")
	external("clients", "/usr/bin/php", "phpredis.php").run(t, nil)
}

// needs skips the test if the check command does not find the library, and names the Debian package that provides it.
func needs(t *testing.T, debian string, check ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), check[0], check[1:]...).CombinedOutput(); err != nil {
		suite.Missing(t, "Debian's %s is not installed: %s: %v %s", debian, check[0], err, lastLine(string(out)))
	}
}

func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return lines[len(lines)-1]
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
