//go:build gate

package manual

import (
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

// The worker of docs/build/workflows.md prints the total, although a part fails permanently and the parent runs twice.
func TestFanOutCompletesAfterARedrive(t *testing.T) {
	suite.Heavy(t, suite.Gate, "starts Python")
	t.Parallel()
	server := node.NewServer(t, t.TempDir(), "--partitions", "4")
	sh := node.NewShell(t, server.Addr)
	write := func(file, text string) { must.OK(t, os.WriteFile(filepath.Join(sh.Dir, file), []byte(text), 0o600)) }
	awaitJobs := func(counts string) {
		waittest.Until(t, "the queue has "+counts, func() bool { return strings.Contains(sh.Do("XQ.JOBS words workers"), counts) })
	}
	write("a.txt", "one")
	write("b.txt", "two three")
	python := exec.Command(suite.Python(t), "-B", "-c", node.CodeOn(t, "../../docs/build/workflows.md", "python", "127.0.0.1:6379", server.Addr))
	python.Dir = sh.Dir
	python.Env = append(os.Environ(), "PYTHONPATH="+must.Get(filepath.Abs("../../clients/python/src"))(t))
	output := node.StartCommand(t, python)
	waittest.NoError(t, func() error { return sh.Client.Do(t.Context(), "XQ.JOBS", "words", "workers").Err() })
	sh.Do("XQ.ALTER words UNSET MAXLEN") // keeps the parent
	sh.Do("XQ.ALTER words GROUP workers DEADLETTER 1 {words}.dead")

	node.MustDo(t, sh.Client, "XQ.SCHEDULE", "words", "doc-4711/split/0", "AFTER", "workers", "0", "*", "type", "split", "data", `["a.txt", "b.txt", "c.txt"]`)
	awaitJobs("scheduled 1 waiting 0 running 0 retrying 0 parked 0 done 3 dead 1")
	waittest.Until(t, "the workflow is blocked", func() bool {
		return strings.Contains(sh.Do("XQ.WORKFLOW INFO words doc-4711"), "state blocked")
	})

	parent := must.Get(sh.Client.XRange(t.Context(), "words", "-", "+").Result())(t)[0].ID
	sh.Do("XNACK words workers SILENT IDS 1 " + parent + " FORCE")
	awaitJobs("scheduled 1 waiting 0 running 0 retrying 0 parked 0 done 3 dead 1")
	write("c.txt", "four five six")
	sh.Succeeds("millrace workflow retry words doc-4711")
	line, err := output.ReadString('\n')
	node.CheckResult(t, "the worker's output", line, err, "6 words\n")
	awaitJobs("scheduled 0 waiting 0 running 0 retrying 0 parked 0 done 5 dead 0")
	sh.Succeeds("millrace workflow wait words doc-4711")
}
