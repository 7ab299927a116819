package standalone

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestStartRefusesUnknownSettings(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts many processes that exit at once")
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	file := filepath.Join(t.TempDir(), "millrace.yaml")
	if err := os.WriteFile(file, []byte("fsync: always\nfsnyc: no\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, r := range map[string]node.Refusal{
		"flag":              {Args: []string{"--dir", dir, "--fsnyc", "no"}, WantText: []string{"fsnyc"}},
		"variable":          {Args: []string{"--dir", dir}, Env: []string{"MILLRACE_FSNYC=no"}, WantText: []string{"MILLRACE_FSNYC"}},
		"key of the file":   {Args: []string{"--dir", dir, "--config", file}, WantText: []string{"fsnyc", file}},
		"file not there":    {Args: []string{"--dir", dir, "--config", file + ".missing"}, WantText: []string{file + ".missing"}},
		"value":             {Args: []string{"--dir", dir, "--fsync", "sometimes"}, WantText: []string{"fsync", "always, everysec, no"}, Code: 64},
		"value of variable": {Args: []string{"--dir", dir}, Env: []string{"MILLRACE_DATABASES=many"}, WantText: []string{"MILLRACE_DATABASES"}},
		"address":           {Args: []string{"--dir", dir, "--addr", "6379"}, WantText: []string{"addr"}},
		"argument":          {Args: []string{"--dir", dir, "6379"}, WantText: []string{"6379"}},
	} {
		t.Run(name, func(t *testing.T) { node.Refuses(t, r) })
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
	node.Refuses(t, node.Refusal{Args: []string{"--dir", dir, "--addr", addr, "--log-level", "error"}, WantText: []string{addr, "in use"}, Code: 75})
	node.NewServer(t, dir).MustStop() // the data directory is not damaged
}

func TestStartRefusesSecondProcessOnTheDataDir(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := node.NewServer(t, dir)
	c := p.Client()
	node.MustDo(t, c, "XADD", "k", "1-1", "f", "v")
	node.Refuses(t, node.Refusal{Args: []string{"--dir", dir, "--addr", "127.0.0.1:0"}, WantText: []string{dir}})
	node.MustDo(t, c, "XADD", "k", "1-2", "f", "v")
	p.MustStop()
	p = node.NewServer(t, dir)
	expectCleanStart(p)
	if n := p.Client().XLen(t.Context(), "k").Val(); n != 2 {
		t.Errorf("%d entries, want 2", n)
	}
	p.MustStop()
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
			node.Refuses(t, node.Refusal{Args: []string{"--dir", dir, "--addr", "127.0.0.1:0"}, WantText: []string{dir}})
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
	var identity map[string]any
	if err := json.Unmarshal(text, &identity); err != nil {
		t.Fatal(err)
	}
	identity["format"] = 99
	newer, err := json.Marshal(identity)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, newer, 0o600); err != nil {
		t.Fatal(err)
	}
	before := contents(t, dir)
	node.Refuses(t, node.Refusal{Args: []string{"--dir", dir, "--addr", "127.0.0.1:0"}, WantText: []string{"node.json", "99"}})
	unchanged(t, dir, before)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	node.NewServer(t, dir).MustStop()
}

// filledDir returns the data directory of a node that has run.
func filledDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	p := node.NewServer(t, dir)
	node.MustDo(t, p.Client(), "XADD", "k", "1-1", "f", "v")
	p.MustStop()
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
	for _, listener := range node.Listeners {
		t.Run(listener, func(t *testing.T) {
			node.MarkListener(t, listener)
			dir := t.TempDir()
			p := node.NewServer(t, dir, "--listener", listener)
			const writers = 8
			added := make([][]string, writers)
			var total atomic.Int64
			done := make(chan struct{}, writers)
			for w := range writers {
				c := p.Client()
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
			p.MustStop()
			for range writers {
				<-done
			}
			p = node.NewServer(t, dir, "--listener", listener)
			expectCleanStart(p)
			there := map[string]bool{}
			for _, e := range p.Client().XRange(t.Context(), "k", "-", "+").Val() {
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
			p.MustStop()
		})
	}
}

// expectCleanStart checks that startup logged no warning.
func expectCleanStart(p *node.Server) {
	p.T.Helper()
	if log := p.Log(); strings.Contains(log, `"WARN"`) || strings.Contains(log, `"ERROR"`) {
		p.T.Errorf("the start has logged warnings:\n%s", log)
	}
}

// addPipeline adds entries, and returns the IDs of the acknowledged ones.
func addPipeline(ctx context.Context, c goredis.Client, n int) (ids []string, err error) {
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
	node.NeedHeavy(t) // shutdown waits ten seconds for the client
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		raw := node.DialRaw(t, p.Addr)
		raw.Send("CLIENT SETNAME deaf\r\n")
		writeUntilHeld(t, raw, "ECHO "+strings.Repeat("x", 1000)+"\r\n", 200_000, 2*time.Second)
		c := p.Client()
		awaitUnread(t, c, "deaf")
		p.MustStop()
	})
}

// Shutdown does not wait for blocked clients. Their connections are closed without a reply.
func TestStopWithBlockedClients(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		c := p.Client()
		node.MustDo(t, c, "XGROUP", "CREATE", "k", "g", "$", "MKSTREAM")
		raw, group := node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)
		raw.Send("XREAD BLOCK 0 STREAMS k $\r\n")
		group.Send("XREADGROUP GROUP g ann BLOCK 0 STREAMS k >\r\n")
		p.AwaitBlocked(c, 2)
		start := time.Now()
		p.MustStop()
		t.Logf("stopped within %v", time.Since(start).Round(time.Millisecond))
		raw.Expect("", true, false)
		group.Expect("", true, false)
	})
}

// This test logs the startup time of a node with an empty data directory. It enforces no limit.
func TestStartIsQuick(t *testing.T) {
	t.Parallel()
	start := time.Now()
	p := node.NewServer(t, t.TempDir())
	t.Logf("ready on an empty directory after %v", time.Since(start).Round(time.Millisecond))
	if err := p.Client().Ping(t.Context()).Err(); err != nil {
		t.Error(err)
	}
	p.MustStop()
}
