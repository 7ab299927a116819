package programs

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// Runs asynq's own test suite, which is included in its module.
func TestSuiteOfAsynq(t *testing.T) {
	suite.Heavy(t, suite.Trials, "takes a minute")
	folder, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/hibiken/asynq").Output()
	if err != nil {
		t.Fatal(err)
	}
	s := millracetest.Run(t)
	// Its examples are excluded, because they dial the default Redis port.
	cmd := exec.Command("go", "test", "-vet", "off", "-count", "1", "-p", "1", "-run", "^Test", ".", "./internal/rdb", "-redis_addr", s.Addr)
	cmd.Dir = strings.TrimSpace(string(folder))
	play(t, cmd, "--- FAIL", "_test.go:", "panic:")
}

// Runs BullMQ's own test suite. The npm package does not include it, so this needs a checkout of github.com/taskforcesh/bullmq in
// which npm install --ignore-scripts and npm run build have been run.
func TestSuiteOfBullMQ(t *testing.T) {
	checkout := os.Getenv("BULLMQ_CHECKOUT")
	if checkout == "" {
		t.Skip("BULLMQ_CHECKOUT does not name a checkout of BullMQ")
	}
	suite.Heavy(t, suite.Trials, "takes ten minutes")
	host, port, err := net.SplitHostPort(millracetest.Run(t).Addr)
	if err != nil {
		t.Fatal(err)
	}
	preload, err := filepath.Abs("ownport.cjs")
	if err != nil {
		t.Fatal(err)
	}
	// Some tests fail when a reply is late, as on a busy machine, so they are retried.
	cmd := exec.Command("node_modules/.bin/vitest", "run", "--no-file-parallelism", "--silent", "--retry", "3")
	cmd.Dir = checkout
	cmd.Env = append(os.Environ(), "REDIS_HOST="+host, "REDIS_PORT="+port, "NODE_OPTIONS=--require "+preload, "NO_COLOR=1")
	play(t, cmd, "FAIL ", "Error: ")
}

// play runs a library's tests. If they fail, it logs the output lines that contain one of marks.
func play(t *testing.T, cmd *exec.Cmd, marks ...string) {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err == nil {
		return
	}
	t.Error(err)
	for line := range strings.Lines(string(out)) {
		if slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(line, mark) }) {
			t.Log(strings.TrimSpace(line))
		}
	}
}
