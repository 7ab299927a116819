package web

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// apiPage is the manual's API page, and apiNode is the node address used in its examples.
const (
	apiPage = "../../docs/build/api.md"
	apiNode = "http://127.0.0.1:8379"
)

// The curl examples in the manual produce the documented output, except for the IDs.
func TestAPISessionOfThePage(t *testing.T) {
	t.Parallel()
	suite.Tool(t, "curl")
	page, err := os.ReadFile(apiPage)
	if err != nil {
		t.Fatal(err)
	}
	p := node.NewServer(t, t.TempDir())
	examples := strings.Split(string(page), "\n    $ curl ")[1:]
	if len(examples) < 6 {
		t.Errorf("the page has only %d examples", len(examples))
	}
	real := map[string]string{} // maps each ID in the manual to the actual ID
	for _, example := range examples {
		command, rest, _ := strings.Cut(example, "\n")
		var shown []string
		for line := range strings.Lines(rest) {
			text, is := strings.CutPrefix(line, "    ")
			if !is {
				break
			}
			shown = append(shown, strings.TrimSpace(text))
		}
		if !strings.Contains(command, apiNode+"/") {
			t.Fatalf("curl %s: not to %s", command, apiNode)
		}
		command = strings.ReplaceAll(command, apiNode, p.Console())
		command = node.EntryID.ReplaceAllStringFunc(command, func(id string) string { return real[id] })
		for i, line := range printed(t, "exec curl -sS "+command, len(shown)) {
			if id := node.EntryID.FindString(line); id != "" {
				real[node.EntryID.FindString(shown[i])] = id
			}
			if want := node.EntryID.ReplaceAllStringFunc(shown[i], func(id string) string { return real[id] }); line != want {
				t.Errorf("curl %s\nprints %s\nnot    %s", command, line, want)
			}
		}
	}
}

// printed returns the first lines of a command's output, and then terminates the command.
func printed(t *testing.T, command string, lines int) (out []string) {
	t.Helper()
	c := exec.CommandContext(t.Context(), "bash", "-c", command)
	pipe, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = c.Process.Kill()
		_ = c.Wait()
	}()
	for in := bufio.NewScanner(pipe); len(out) < lines; {
		if !in.Scan() {
			t.Fatalf("%s prints only %q", command, out)
		}
		out = append(out, in.Text())
	}
	return out
}

func TestAPIWorkerOfThePage(t *testing.T) {
	suite.Heavy(t, suite.Trials, "compiles a program")
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	address := func(url string) string { return strings.TrimPrefix(url, "http://") }
	worker := node.RunCode(t, node.CodeOn(t, apiPage, "go", address(apiNode), address(p.Console())))
	c := p.Client()
	node.MustDo(t, c, "XADD", "jobs", "*", "task", "mail", "to", "ann")
	if line, err := worker.ReadString('\n'); line != "task=mail to=ann \n" {
		t.Errorf("the worker says %q, %v", line, err)
	}
	waittest.Until(t, "the job is acknowledged", func() bool {
		pending, err := c.XPending(t.Context(), "jobs", "crew").Result()
		return err == nil && pending.Count == 0
	})
	waittest.Until(t, "retention deletes the job", func() bool { return must.Get(c.XLen(t.Context(), "jobs").Result())(t) == 0 })
}
