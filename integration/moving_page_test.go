package integration

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

// The session on the page about moving runs as it stands there. Only its numbers differ.
func TestSessionOfMovingRuns(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/moving/data.md")
	if err != nil {
		t.Fatal(err)
	}
	old, p := startRedis(t, "--repl-diskless-sync-delay", "0"), serve(t, t.TempDir())
	fillRedis(t, plainClient(t, old))
	here := strings.NewReplacer("10.0.0.5:6379", old, "10.0.0.1:6379", p.Addr)
	words := func(text string) string {
		return strings.Join(strings.Fields(regexp.MustCompile(`(?m)^.* MB.*$|\d+`).ReplaceAllString(text, "")), " ") // without progress
	}
	steps := regexp.MustCompile(`(?m)^    \$ millrace (.*)\n((?:    [^$].*\n|\n)*)`).FindAllStringSubmatch(here.Replace(string(page)), -1)
	if len(steps) != 4 {
		t.Fatalf("the page has %d commands", len(steps))
	}
	for _, step := range steps {
		cmd := exec.CommandContext(t.Context(), node.Program(t), strings.Fields(step[1])...)
		cmd.Dir, cmd.Stdin, cmd.Env = t.TempDir(), strings.NewReader("\n"), append(os.Environ(), "TZ=UTC")
		if out, err := cmd.CombinedOutput(); err != nil || words(string(out)) != words(step[2]) {
			t.Errorf("%s: %v: the page shows\n%s\nbut it prints\n%s", step[1], err, step[2], out)
		}
	}
}
