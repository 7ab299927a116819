package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// A backup is a consistent cut. A client writes pairs of values sequentially to two partitions. A backup never contains the second
// write of a pair without the first, and it contains every write acknowledged before the backup started.
func TestBackupIsAConsistentCut(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	baseDir := t.TempDir()
	p := node.NewServer(t, filepath.Join(baseDir, "old"), "--partitions", "4")
	c := p.Client()
	node.MustDo(t, c, "XGROUP", "CREATE", "jobs", "crew", "0", "MKSTREAM")
	node.MustDo(t, c, "XADD", "jobs", "1-0", "task", "mail")
	node.MustDo(t, c, "XREADGROUP", "GROUP", "crew", "w1", "STREAMS", "jobs", ">")
	node.MustDo(t, c, "ACL", "SETUSER", "bob", "on", ">pw", "~*", "+@all")
	node.MustDo(t, c, "SET", "large", strings.Repeat("x", 3<<20))

	writing, stop := context.WithCancel(t.Context())
	written := make(chan int)
	go func() {
		w, n := p.Client(), 0
		for ; writing.Err() == nil; n++ {
			for _, key := range []string{"first", "second"} {
				if w.Set(context.Background(), key, n, 0).Err() != nil {
					break
				}
			}
		}
		written <- n
	}()
	file := filepath.Join(baseDir, "b")
	for i := range 5 {
		if out, err := node.RunProgram(t, "backup", "--addr", p.Addr, "--to", fmt.Sprint(file, i), fmt.Sprint("--fast=", i%2 == 1)); err != nil {
			t.Fatal(err, out)
		}
	}
	stop()
	if n := <-written; n == 0 {
		t.Fatal("nothing was written during the backups")
	}
	for i := range 5 {
		dir := filepath.Join(baseDir, fmt.Sprint("new", i))
		if out, err := node.RunProgram(t, "restore", fmt.Sprint(file, i), "--dir", dir); err != nil {
			t.Fatal(err, out)
		}
		restored := node.NewServer(t, dir)
		r := restored.ClientAs("bob", "pw")
		first, _ := r.Get(t.Context(), "first").Int()
		second, err := r.Get(t.Context(), "second").Int()
		if err != nil && err != redis.Nil || second > first || second < first-1 {
			t.Errorf("backup %d has %d and %d: %v", i, first, second, err)
		}
		if n := r.StrLen(t.Context(), "large").Val(); n != 3<<20 {
			t.Errorf("backup %d: %d bytes of 3 MB", i, n)
		}
		if got := fmt.Sprint(node.MustDo(t, r, "XPENDING", "jobs", "crew")); got != "[1 1-0 1-0 [[w1 1]]]" {
			t.Errorf("backup %d: pending %s", i, got)
		}
		restored.MustStop()
	}
}

func TestRestoreRefuses(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it starts several processes")
	t.Parallel()
	baseDir := t.TempDir()
	p := node.NewServer(t, filepath.Join(baseDir, "old"))
	node.MustDo(t, p.Client(), "SET", "k", "v")
	file, dir := filepath.Join(baseDir, "b"), filepath.Join(baseDir, "new")
	if out, err := node.RunProgram(t, "backup", "--addr", p.Addr, "--to", file); err != nil {
		t.Fatal(err, out)
	}
	if out, err := node.RunProgram(t, "check", file); err != nil || !strings.Contains(out, "The backup is intact.") {
		t.Error(err, out)
	}
	if out, err := node.RunProgram(t, "check", file, "--output", "json"); err != nil || !json.Valid([]byte(out)) || !strings.Contains(out, "\n  \"keys\": 1,\n") {
		t.Error(err, out)
	}
	bad := filepath.Join(baseDir, "bad")
	if err := os.WriteFile(bad, []byte("REDIS0010"), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := node.RunProgram(t, "restore", bad, "--dir", dir); err == nil || !strings.Contains(out, "not a Millrace backup but a Redis RDB file") {
		t.Errorf("an RDB file: %v, %s", err, out)
	}
	if out, err := node.RunProgram(t, "restore", file, "--dir", filepath.Join(baseDir, "old")); err == nil || !strings.Contains(out, "is not empty") {
		t.Errorf("into a directory in use: %v, %s", err, out)
	}
}
