package manual

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Every example command on the manual's work queue pages runs, in order.
func TestExamplesOfWorkQueuesRun(t *testing.T) {
	t.Parallel()
	runQueueExamples(t, node.QueuesPage)
	runQueueExamples(t, "../../docs/build/jobs.md")
}

func runQueueExamples(t *testing.T, path string) {
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	p := node.NewServer(t, t.TempDir())
	c := p.Client()
	n := 0
	for line := range strings.Lines(string(page)) {
		command, is := strings.CutPrefix(line, "    > ")
		if !is {
			continue
		}
		n++
		var args []any
		for _, word := range must.Get(commandstest.SplitArgs(strings.TrimSpace(command)))(t) {
			args = append(args, word)
		}
		if err := c.Do(t.Context(), args...).Err(); err != nil {
			t.Errorf("%s: %v", strings.TrimSpace(command), err)
		}
	}
	if n < 10 {
		t.Errorf("the page has only %d commands", n)
	}
	p.MustStop()
}

const goPage = "../../docs/build/go.md"

func TestTypedJobsOfThePageRun(t *testing.T) {
	suite.Heavy(t, suite.Gate, "it compiles a program")
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	service := node.RunCode(t, node.CodeOn(t, goPage, "go", "127.0.0.1:6379", p.Addr))
	var lines []string
	for range 2 {
		lines = append(lines, must.Get(service.ReadString('\n'))(t))
	}
	slices.Sort(lines)
	if want := []string{"reindex 7\n", "sent to eve\n"}; !slices.Equal(lines, want) {
		t.Errorf("the service prints %q, want %q", lines, want)
	}
}

// The Consumer on the page of the Go library processes its job.
func TestWorkerOfThePageRuns(t *testing.T) {
	node.Trial(t)
	t.Parallel()
	node.OnStreamAndTopic(t, func(t *testing.T, p *node.Server, _ string) {
		worker := node.RunCode(t, node.CodeBelow(t, goPage, "## Producers and consumers", "go", "127.0.0.1:6379", p.Addr))
		c := p.Client()
		node.MustDo(t, c, "XADD", "jobs", "*", "Task", "mail", "To", "ann")
		line, err := worker.ReadString('\n')
		if line == "mail eve\n" { // the program's own job
			line, err = worker.ReadString('\n')
		}
		if line != "mail ann\n" {
			t.Errorf("the worker says %q, %v", line, err)
		}
		waittest.Until(t, "the job is acknowledged", func() bool { return must.Get(c.XPending(t.Context(), "jobs", "crew").Result())(t).Count == 0 })
	})
}
