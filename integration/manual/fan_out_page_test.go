//go:build gate

package manual

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// The recipe of docs/build/fan-out.md adds each part and the final job once, although the parent
// fails halfway, a part fails, and the parent runs again after the deduplication window.
func TestFanOutAddsEachJobOnce(t *testing.T) {
	suite.Heavy(t, suite.Gate, "starts Python, and waits for the deduplication window")
	t.Parallel()
	server := node.NewServer(t, t.TempDir(), "--partitions", "4", "--stream-idmp-duration", "1")
	sh := node.NewShell(t, server.Addr)
	write := func(file, text string) { must.OK(t, os.WriteFile(filepath.Join(sh.Dir, file), []byte(text), 0o600)) }
	write("a.txt", "one")
	write("b.txt", "two three")

	python := exec.Command(suite.Python(t), "-B", "-c", node.CodeOn(t, "../../docs/build/fan-out.md", "python", "127.0.0.1:6379", server.Addr))
	python.Dir = sh.Dir
	python.Env = append(os.Environ(), "PYTHONPATH="+must.Get(filepath.Abs("../../clients/python/src"))(t))
	output := node.StartCommand(t, python)
	waittest.NoError(t, func() error { return sh.Client.Do(t.Context(), "XQ.JOBS", "words", "workers").Err() })
	sh.Do("XQ.ALTER words GROUP workers BACKOFF 10 10")

	split := func(batch, files string) {
		node.MustDo(t, sh.Client, "XADD", "words", "*", "step", "split", "batch", batch, "files", files)
	}
	const redrive = "millrace dlq redrive words --group workers"
	parent := "book-1 split"
	want := map[string]int{parent: 1, "book-1 count a.txt": 1}

	sh.Do("XQ.ALTER words REFUSE 2") // the parent and its first part
	split("book-1", "a.txt b.txt c.txt")
	expectSettled(sh, 1, want)

	awaitDeduplicationWindow(sh)
	sh.Do("XQ.ALTER words REFUSE 1000")
	sh.Succeeds(redrive)
	want["book-1 count b.txt"] = 1
	want["book-1 count c.txt"] = 1 // fails, because the file is missing
	expectSettled(sh, 1, want)

	write("c.txt", "four five six")
	sh.Succeeds(redrive)
	want["book-1 sum"] = 1
	expectSettled(sh, 0, want)

	awaitDeduplicationWindow(sh)
	split("book-1", "a.txt b.txt c.txt")
	split("empty", "")
	want[parent] = 2
	want["empty split"] = 1
	want["empty sum"] = 1
	expectSettled(sh, 0, want)

	for _, total := range []string{"book-1 has 6 words\n", "empty has 0 words\n"} {
		line, err := output.ReadString('\n')
		node.CheckResult(t, "the worker's output", line, err, total)
	}
}

// expectSettled waits until the queue has no unfinished job, and checks how often each job was added.
func expectSettled(sh *node.Shell, deadLetters int64, want map[string]int) {
	sh.Helper()
	ctx := sh.Context()
	waittest.Until(sh, "the queue is empty", func() bool {
		return strings.Contains(sh.Do("XQ.JOBS words workers"), "waiting 0 running 0 retrying 0")
	})
	dead, err := sh.XLen(ctx, "{words}.dead").Result()
	node.CheckResult(sh.T, "dead letters", dead, err, deadLetters)
	got := map[string]int{}
	for _, entry := range must.Get(sh.XRange(ctx, "words", "-", "+").Result())(sh) {
		job := fmt.Sprint(entry.Values["batch"], " ", entry.Values["step"])
		if file, ok := entry.Values["file"]; ok {
			job += fmt.Sprint(" ", file)
		}
		got[job]++
	}
	if !maps.Equal(got, want) {
		sh.Fatalf("the jobs are %v, want %v", got, want)
	}
}

// awaitDeduplicationWindow waits until the server has forgotten an ID that is added now.
func awaitDeduplicationWindow(sh *node.Shell) {
	const probe = "XADD probe IDMP test id * f v"
	first := sh.Do(probe)
	waittest.Until(sh, "the deduplication window ends", func() bool { return sh.Do(probe) != first })
}
