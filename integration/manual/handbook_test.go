package manual

import (
	"os"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// Every command of the handbook runs, in order, each in its own shell. Nodes keep running until the end.
func TestHandbookRuns(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further page, with six nodes; see TestSessionsOnPagesRun")
	t.Parallel()
	for _, program := range []string{"bash", "redis-cli", "curl"} {
		suite.Tool(t, program)
	}
	page, err := os.ReadFile("../../docs/run/operations.md")
	if err != nil {
		t.Fatal(err)
	}
	h := node.NewHandbook(t)
	commands := 0
	for line := range strings.Lines(string(page)) {
		if command, is := strings.CutPrefix(line, "    $ "); is {
			commands++
			h.Run(strings.TrimSpace(command))
		}
	}
	if commands < 20 {
		t.Errorf("the page has only %d commands", commands)
	}
}
