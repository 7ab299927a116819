package integration

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

const (
	queuesPage      = "../docs/build/queues.md"
	queuesReference = "../docs/reference/queues.md"
)

// Every example command on the manual's work queue pages runs, in order.
func TestExamplesOfWorkQueuesRun(t *testing.T) {
	t.Parallel()
	runQueueExamples(t, queuesPage)
	runQueueExamples(t, queuesReference)
	runQueueExamples(t, "../docs/build/jobs.md")
}

func runQueueExamples(t *testing.T, path string) {
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	p := serve(t, t.TempDir())
	c := p.client()
	n := 0
	for line := range strings.Lines(string(page)) {
		command, is := strings.CutPrefix(line, "    > ")
		if !is {
			continue
		}
		n++
		var args []any
		for _, word := range got(commandstest.SplitArgs(strings.TrimSpace(command)))(t) {
			args = append(args, word)
		}
		if err := c.Do(t.Context(), args...).Err(); err != nil {
			t.Errorf("%s: %v", strings.TrimSpace(command), err)
		}
	}
	if n < 10 {
		t.Errorf("the page has only %d commands", n)
	}
	p.stop()
}

const workerImports = `package main
import ("context"; "fmt"; "log"; "os/signal"; "syscall"; "time")
import "github.com/millrace-io/millrace/messaging"
import "github.com/millrace-io/millrace/messaging/millrace"
`

// The first Go worker on each page of the manual processes its job.
func TestWorkerOfThePageRuns(t *testing.T) {
	trial(t)
	t.Parallel()
	for path, job := range map[string][]any{
		queuesPage:            {"XADD", "jobs", "*", "task", "mail", "to", "ann"},
		"../docs/build/go.md": {"XADD", "jobs", "*", "Task", "mail", "To", "ann"},
	} {
		t.Run(filepath.Base(path), func(t *testing.T) {
			onStreamAndTopic(t, func(t *testing.T, p *process, _ string) {
				code := codeOn(t, path, "go", "127.0.0.1:6379", p.Addr)
				if path == queuesPage {
					code = workerImports + "func main() {\n" + code + "}\n"
				}
				worker := runCode(t, code)
				c := p.client()
				mustDo(t, c, job...)
				line, err := worker.ReadString('\n')
				if line == "mail eve\n" { // the program's own job
					line, err = worker.ReadString('\n')
				}
				if line != "mail ann\n" {
					t.Errorf("the worker says %q, %v", line, err)
				}
				waittest.Until(t, "the job is acknowledged", func() bool { return got(c.XPending(t.Context(), "jobs", "crew").Result())(t).Count == 0 })
			})
		})
	}
}

// onStreamAndTopic runs a test on an empty node, and on one with four partitions and the topic jobs. data is the node's directory.
func onStreamAndTopic(t *testing.T, test func(t *testing.T, p *process, data string)) {
	t.Run("stream", func(t *testing.T) {
		data := t.TempDir()
		test(t, serve(t, data, "--addr", ports.Reserve(t)), data)
	})
	t.Run("topic", func(t *testing.T) {
		data := t.TempDir()
		p := serve(t, data, "--addr", ports.Reserve(t), "--partitions", "4")
		mustDo(t, p.client(), "XQ.TOPIC", "jobs", "KEY", "to")
		test(t, p, data)
	})
}

// codeOn returns the first code block in a language on a page, with the server address in it replaced by a node's address.
func codeOn(t *testing.T, path, language, named, address string) string {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	_, code, _ := strings.Cut(string(page), "```"+language+"\n")
	code, _, found := strings.Cut(code, "```")
	if !found || !strings.Contains(code, named) {
		t.Fatalf("%s has no code in %s for %s", path, language, named)
	}
	return strings.ReplaceAll(code, named, address)
}

// runCode builds and starts a Go program, and returns its output.
func runCode(t *testing.T, code string) *bufio.Reader {
	t.Helper()
	dir := t.TempDir()
	source, program := filepath.Join(dir, "main.go"), filepath.Join(dir, "program")
	if err := os.WriteFile(source, []byte(code), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", program, source).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return startCommand(t, exec.Command(program))
}

// startCommand runs a program until the test ends, and returns its output.
func startCommand(t *testing.T, run *exec.Cmd) *bufio.Reader {
	t.Helper()
	out, err := run.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = run.Process.Kill()
		_ = run.Wait()
	})
	return bufio.NewReader(out)
}
