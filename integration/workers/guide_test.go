package workers

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
)

// The type checkers must reject these uses of the guide's types. They report a suppression that is not needed.
const (
	typeScriptMistakes = `
export function mistakes(queue: import('millrace').Queue): Promise<number> {
  // @ts-expect-error
  void mail.add(queue, { year: 1 })
  // @ts-expect-error
  mail.handle(data => data.year)
  // @ts-expect-error
  mail.handle(() => 1)
  // @ts-expect-error
  return mail.result(queue, '1-0')
}
`
	pythonMistakes = `
import millrace

def count(data: Mail, job: Job) -> int:
    return 1

def mistakes(queue: millrace.Queue) -> int:
    mail.add(queue, 1)  # type: ignore[arg-type]
    mail.handle(build)  # type: ignore[arg-type]
    mail.handle(count)  # type: ignore[arg-type]
    return mail.result(queue, "1-0")  # type: ignore[return-value]
`
)

func TestTypedProgramsOfTheGuide(t *testing.T) {
	nodeDriver(t)
	python := pythonWithSources(t)
	t.Parallel()
	page := string(must.Get(os.ReadFile("../../docs/build/workers.md"))(t))
	_, section, _ := strings.Cut(strings.ReplaceAll(page, "127.0.0.1:6379", node.Standalone(t)), "\n## Typed jobs")
	blocks := regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(blocks) != 3 {
		t.Fatalf("the section has %d programs, want two workers and a producer", len(blocks))
	}
	dir := t.TempDir()
	must.OK(t, os.WriteFile(dir+"/program.ts", []byte(blocks[0][1]+typeScriptMistakes), 0o600))
	must.OK(t, os.WriteFile(dir+"/program.py", []byte(blocks[1][1]+pythonMistakes), 0o600))
	checkPython(t, dir, pythonPackage)

	inPython := func(source string) []string { return append(python[:len(python):len(python)], "-c", source) }
	for _, args := range [][]string{{"node", compileTypeScript(t, dir, nodePackage)}, inPython(blocks[1][1])} {
		w := &worker{process: launch(t, exec.Command(args[0], args[1:]...))}
		if got := mustRun(t, "", inPython(blocks[2][1])...); got != "sent to ann@example.com\n" {
			t.Errorf("with a worker in %s, the producer has printed %q", args[0], got)
		}
		w.stop()
	}
}
