package integration

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// refusal describes a startup that must fail.
type refusal struct {
	args     []string
	env      []string
	wantText []string // texts that the last line on standard error must contain
	code     int      // exit code; 0 matches any non-zero code
}

// refuses starts a node that must exit with the expected code, and give the reason in both its last log record and its last line.
func refuses(t *testing.T, r refusal) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, node.Program(t), append([]string{"serve"}, r.args...)...)
	cmd.Env = append(os.Environ(), r.env...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() <= 0 {
		t.Fatalf("ended with %v, want a code; it says:\n%s", err, &stderr)
	}
	if r.code != 0 && exit.ExitCode() != r.code {
		t.Errorf("ended with code %d, want %d", exit.ExitCode(), r.code)
	}
	lines := strings.Split(strings.TrimSuffix(stderr.String(), "\n"), "\n")
	text, records := lines[len(lines)-1], lines[:len(lines)-1]
	failed := func(record string) bool { return strings.Contains(record, `"level":"ERROR"`) }
	switch last := len(records) - 1; {
	case last < 0: // command-line errors are detected before the logger exists
	case !strings.Contains(records[last], `"level":"ERROR","msg":"node exited with an error"`), slices.ContainsFunc(records[:last], failed):
		t.Errorf("the reason must come once in a log record, and once in the last line:\n%s", &stderr)
	}
	for _, s := range r.wantText {
		if !strings.Contains(text, s) {
			t.Errorf("does not name %q: %s", s, text)
		}
	}
	if stdout.Len() > 0 {
		t.Errorf("wrote to the standard output: %s", &stdout)
	}
	t.Logf("code %d: %s", exit.ExitCode(), text)
}

func TestStartRefusesUnknownSettings(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts many processes that exit at once")
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	file := filepath.Join(t.TempDir(), "millrace.yaml")
	if err := os.WriteFile(file, []byte("fsync: always\nfsnyc: no\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, r := range map[string]refusal{
		"flag":              {args: []string{"--dir", dir, "--fsnyc", "no"}, wantText: []string{"fsnyc"}},
		"variable":          {args: []string{"--dir", dir}, env: []string{"MILLRACE_FSNYC=no"}, wantText: []string{"MILLRACE_FSNYC"}},
		"key of the file":   {args: []string{"--dir", dir, "--config", file}, wantText: []string{"fsnyc", file}},
		"file not there":    {args: []string{"--dir", dir, "--config", file + ".missing"}, wantText: []string{file + ".missing"}},
		"value":             {args: []string{"--dir", dir, "--fsync", "sometimes"}, wantText: []string{"fsync", "always, everysec, no"}, code: 64},
		"value of variable": {args: []string{"--dir", dir}, env: []string{"MILLRACE_DATABASES=many"}, wantText: []string{"MILLRACE_DATABASES"}},
		"address":           {args: []string{"--dir", dir, "--addr", "6379"}, wantText: []string{"addr"}},
		"argument":          {args: []string{"--dir", dir, "6379"}, wantText: []string{"6379"}},
	} {
		t.Run(name, func(t *testing.T) { refuses(t, r) })
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the directory was made: %v", err)
	}
}

func TestStartRefusesPortInUse(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	addr := ln.Addr().String()
	dir := filledDir(t)
	refuses(t, refusal{args: []string{"--dir", dir, "--addr", addr, "--log-level", "error"}, wantText: []string{addr, "in use"}, code: 75})
	serve(t, dir).stop() // the data directory is not damaged
}

func TestStartRefusesSecondProcessOnTheDataDir(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := serve(t, dir)
	c := p.client()
	mustDo(t, c, "XADD", "k", "1-1", "f", "v")
	refuses(t, refusal{args: []string{"--dir", dir, "--addr", "127.0.0.1:0"}, wantText: []string{dir}})
	mustDo(t, c, "XADD", "k", "1-2", "f", "v")
	p.stop()
	p = serve(t, dir)
	p.expectCleanStart()
	if n := p.client().XLen(t.Context(), "k").Val(); n != 2 {
		t.Errorf("%d entries, want 2", n)
	}
	p.stop()
}

func TestStartRefusesDataDirThatCannotBeMade(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	file := filepath.Join(parent, "file")
	if err := os.WriteFile(file, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	before := contents(t, parent)
	for name, dir := range map[string]string{
		"a file in its place": file,
		"a file in the way":   filepath.Join(file, "data"),
		"read-only":           "/proc/millrace-data",
	} {
		t.Run(name, func(t *testing.T) {
			refuses(t, refusal{args: []string{"--dir", dir, "--addr", "127.0.0.1:0"}, wantText: []string{dir}})
		})
	}
	unchanged(t, parent, before)
}

func TestStartRefusesNewerFormat(t *testing.T) {
	t.Parallel()
	dir := filledDir(t)
	path := filepath.Join(dir, "node.json")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var node map[string]any
	if err := json.Unmarshal(text, &node); err != nil {
		t.Fatal(err)
	}
	node["format"] = 99
	newer, err := json.Marshal(node)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, newer, 0o600); err != nil {
		t.Fatal(err)
	}
	before := contents(t, dir)
	refuses(t, refusal{args: []string{"--dir", dir, "--addr", "127.0.0.1:0"}, wantText: []string{"node.json", "99"}})
	unchanged(t, dir, before)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	serve(t, dir).stop()
}

// filledDir returns the data directory of a node that has run.
func filledDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	p := serve(t, dir)
	mustDo(t, p.client(), "XADD", "k", "1-1", "f", "v")
	p.stop()
	return dir
}

// contents returns a checksum of every file in a directory.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			all[path] = "directory"
			return err
		}
		b, err := os.ReadFile(path)
		all[path] = fmt.Sprintf("%x", sha256.Sum256(b))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func unchanged(t *testing.T, dir string, before map[string]string) {
	t.Helper()
	now := contents(t, dir)
	for path, sum := range now {
		if before[path] != sum {
			t.Errorf("%s is new or changed", path)
		}
	}
	for path := range before {
		if now[path] == "" {
			t.Errorf("%s is gone", path)
		}
	}
}

// All writes acknowledged before SIGTERM are preserved. The next start has nothing to repair, and so logs no warning.
func TestStopUnderLoad(t *testing.T) {
	t.Parallel()
	for _, listener := range listeners {
		t.Run(listener, func(t *testing.T) {
			markListener(t, listener)
			dir := t.TempDir()
			p := serve(t, dir, "--listener", listener)
			const writers = 8
			added := make([][]string, writers)
			var total atomic.Int64
			done := make(chan struct{}, writers)
			for w := range writers {
				c := p.client()
				go func() {
					defer func() { done <- struct{}{} }()
					for {
						ids, err := addPipeline(t.Context(), c, 20)
						added[w] = append(added[w], ids...)
						total.Add(int64(len(ids)))
						if err != nil {
							return
						}
					}
				}()
			}
			waittest.Until(t, "load", func() bool { return total.Load() > 5000 })
			p.stop()
			for range writers {
				<-done
			}
			p = serve(t, dir, "--listener", listener)
			p.expectCleanStart()
			there := map[string]bool{}
			for _, e := range p.client().XRange(t.Context(), "k", "-", "+").Val() {
				there[e.ID] = true
			}
			for _, ids := range added {
				for _, id := range ids {
					if !there[id] {
						t.Errorf("acknowledged entry %s is lost", id)
					}
				}
			}
			t.Logf("%d entries acknowledged, %d there", total.Load(), len(there))
			p.stop()
		})
	}
}

// expectCleanStart checks that startup logged no warning.
func (p *process) expectCleanStart() {
	p.t.Helper()
	if log := p.log(); strings.Contains(log, `"WARN"`) || strings.Contains(log, `"ERROR"`) {
		p.t.Errorf("the start has logged warnings:\n%s", log)
	}
}

// addPipeline adds entries, and returns the IDs of the acknowledged ones.
func addPipeline(ctx context.Context, c *redis.Client, n int) (ids []string, err error) {
	pipe := c.Pipeline()
	for range n {
		pipe.XAdd(ctx, &redis.XAddArgs{Stream: "k", Values: []string{"f", "v"}})
	}
	cmds, err := pipe.Exec(ctx)
	for _, cmd := range cmds {
		if id := cmd.(*redis.StringCmd); id.Err() == nil {
			ids = append(ids, id.Val())
		}
	}
	return ids, err
}

// A client that does not read cannot prevent a clean shutdown.
func TestStopWithAClientThatNeverReads(t *testing.T) {
	t.Parallel()
	needHeavy(t) // shutdown waits ten seconds for the client
	onBoth(t, nil, func(t *testing.T, p *process) {
		raw := dialRaw(t, p.Addr)
		raw.write("CLIENT SETNAME deaf\r\n")
		writeUntilHeld(t, raw, "ECHO "+strings.Repeat("x", 1000)+"\r\n", 200_000, 2*time.Second)
		c := p.client()
		awaitUnread(t, c, "deaf")
		p.stop()
	})
}

// Shutdown does not wait for blocked clients. Their connections are closed without a reply.
func TestStopWithBlockedClients(t *testing.T) {
	t.Parallel()
	onBoth(t, nil, func(t *testing.T, p *process) {
		c := p.client()
		mustDo(t, c, "XGROUP", "CREATE", "k", "g", "$", "MKSTREAM")
		raw, group := dialRaw(t, p.Addr), dialRaw(t, p.Addr)
		raw.write("XREAD BLOCK 0 STREAMS k $\r\n")
		group.write("XREADGROUP GROUP g ann BLOCK 0 STREAMS k >\r\n")
		p.blocked(c, 2)
		start := time.Now()
		p.stop()
		t.Logf("stopped within %v", time.Since(start).Round(time.Millisecond))
		raw.expect("", true, false)
		group.expect("", true, false)
	})
}

// This test logs the startup time of a node with an empty data directory. It enforces no limit.
func TestStartIsQuick(t *testing.T) {
	t.Parallel()
	start := time.Now()
	p := serve(t, t.TempDir())
	t.Logf("ready on an empty directory after %v", time.Since(start).Round(time.Millisecond))
	if err := p.client().Ping(t.Context()).Err(); err != nil {
		t.Error(err)
	}
	p.stop()
}
