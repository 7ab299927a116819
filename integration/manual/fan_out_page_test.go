//go:build gate

package manual

import (
	"bufio"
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
	f := startFanOut(t)
	sh, write, split := f.Shell, f.write, f.split
	sh.Do("XQ.ALTER words GROUP workers BACKOFF 10 10")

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

	f.expectOutput("book-1 has 6 words\n")
	f.expectOutput("empty has 0 words\n")
}

func TestFanOutCompletesAfterACancellation(t *testing.T) {
	suite.Heavy(t, suite.Gate, "starts Python")
	f := startFanOut(t)
	f.Do("XQ.ALTER words GROUP workers BACKOFF 900000 900000")
	const files = "a.txt b.txt c.txt"
	f.split("book-1", files)
	part := f.awaitFailure("count c.txt")
	f.split("book-1", files) // the part is unfinished, so it is not added
	f.awaitFailure("count c.txt")
	f.Succeeds("millrace job cancel words " + part)
	want := map[string]int{"book-1 split": 2, "book-1 count a.txt": 1, "book-1 count b.txt": 1}
	expectSettled(f.Shell, 0, want)

	f.split("book-1", files)
	part = f.awaitFailure("count c.txt")
	f.Do("XQ.ALTER words GROUP workers DEADLETTER 1 {words}.dead")
	f.Do("XQ.RETRY words workers " + part) // it has no attempt left
	want["book-1 split"]++
	want["book-1 count c.txt"] = 1
	expectSettled(f.Shell, 1, want)
	f.Do("DEL {words}.dead")
	f.Do("XQ.ALTER words GROUP workers DEADLETTER 3 {words}.dead")

	f.write("c.txt", "four five six")
	f.Do("HSET {words}.results.book-1 a.txt invalid") // so the final job fails too
	f.split("book-1", files)
	f.Succeeds("millrace job cancel words " + f.awaitFailure("sum"))
	want["book-1 split"]++
	want["book-1 count c.txt"]++
	expectSettled(f.Shell, 0, want)

	f.Do("HSET {words}.results.book-1 a.txt 1")
	f.split("book-1", files)
	want["book-1 split"]++
	want["book-1 sum"] = 1
	expectSettled(f.Shell, 0, want)
	f.expectOutput("book-1 has 6 words\n")
	for _, hash := range []string{"{words}.results.book-1", "{words}.added.book-1"} {
		if ttl := must.Get(f.TTL(t.Context(), hash).Result())(t); ttl <= 0 {
			t.Errorf("%s does not expire", hash)
		}
	}
}

// fanOut is the page's worker with its server. The files a.txt and b.txt exist.
type fanOut struct {
	*node.Shell
	output *bufio.Reader
}

func startFanOut(t *testing.T) fanOut {
	t.Parallel()
	server := node.NewServer(t, t.TempDir(), "--partitions", "4", "--stream-idmp-duration", "1")
	f := fanOut{Shell: node.NewShell(t, server.Addr)}
	f.write("a.txt", "one")
	f.write("b.txt", "two three")

	python := exec.Command(suite.Python(t), "-B", "-c", node.CodeOn(t, "../../docs/build/fan-out.md", "python", "127.0.0.1:6379", server.Addr))
	python.Dir = f.Dir
	python.Env = append(os.Environ(), "PYTHONPATH="+must.Get(filepath.Abs("../../clients/python/src"))(t))
	f.output = node.StartCommand(t, python)
	waittest.NoError(t, func() error { return f.Client.Do(t.Context(), "XQ.JOBS", "words", "workers").Err() })
	return f
}

func (f fanOut) write(file, text string) {
	must.OK(f.T, os.WriteFile(filepath.Join(f.Dir, file), []byte(text), 0o600))
}

func (f fanOut) split(batch, files string) {
	node.MustDo(f.T, f.Client, "XADD", "words", "*", "step", "split", "batch", batch, "files", files)
}

func (f fanOut) expectOutput(want string) {
	f.Helper()
	line, err := f.output.ReadString('\n')
	node.CheckResult(f.T, "the worker's output", line, err, want)
}

// awaitFailure waits until the only unfinished job of book-1 is retrying, and returns the ID of a job.
func (f fanOut) awaitFailure(name string) string {
	f.Helper()
	waittest.Until(f.T, name+" has failed", func() bool {
		return strings.Contains(f.Do("XQ.JOBS words workers"), "waiting 0 running 0 retrying 1")
	})
	return must.Get(f.HGet(f.Context(), "{words}.added.book-1", name).Result())(f.T)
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
