package workers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestConsumeStopsItsPrograms(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for the grace period")
	t.Parallel()
	addr := node.Standalone(t)
	for name, run := range map[string]func(*queue){
		"two signals":           twoSignalsStopChildren,
		"timeout":               timeoutSendsSIGTERM,
		"signal to all of them": signalToAllProcesses,
		"PID 1":                 reapsOrphans,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t, consume, "stream", addr)
			q.settings.MaxAttempts = 1
			q.add("a", "ok")
			run(q)
		})
	}
}

// withScript returns a worker that runs a shell script for each job.
func (q *queue) withScript(script string) *exec.Cmd {
	cmd := q.driver.command(q.t, "work", q.settings)
	cmd.Args = append(cmd.Args, "--exec", "sh", "--", "-c", script)
	return cmd
}

// awaitPID returns the process ID that a script has printed.
func (q *queue) awaitPID() int {
	line := regexp.MustCompile(`PID (\d+)\n`)
	waittest.Until(q.t, "the program runs", func() bool { return line.MatchString(q.output()) })
	pid, err := strconv.Atoi(line.FindStringSubmatch(q.output())[1])
	must.OK(q.t, err)
	return pid
}

func twoSignalsStopChildren(q *queue) {
	w := q.startCommand(q.withScript(`sh -c 'trap "" TERM; echo PID $$; exec sleep 600' & wait`))
	pid := q.awaitPID()
	w.signal(syscall.SIGINT)
	w.stop()
	waittest.Until(q.t, "the program's child has ended", func() bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return err != nil || strings.Contains(string(stat), ") Z ")
	})
	wantFirstAttempts(q, 1)
}

// Many programs exit with 0 on SIGTERM, without having finished.
func timeoutSendsSIGTERM(q *queue) {
	q.settings.TimeoutMs = shortMs
	q.startCommand(q.withScript(`trap 'echo cleaned up >&2; exit 0' TERM; sleep 600 & wait`))
	q.awaitCounts(counts{"lag": 0, "pending": 0})
	q.wantDeadLetter(map[string]string{"dead-error": "timed out after 4s\nStandard error:\ncleaned up"})
}

func signalToAllProcesses(q *queue) {
	w := q.startCommand(q.withScript(`echo PID $$; exec sleep 600`))
	must.OK(q.t, syscall.Kill(q.awaitPID(), syscall.SIGTERM))
	w.stop()
	wantFirstAttempts(q, 1)
}

func reapsOrphans(q *queue) {
	asPID1 := &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWPID,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
	}
	probe := exec.Command("true")
	probe.SysProcAttr = asPID1
	if err := probe.Run(); err != nil {
		q.t.Skipf("needs user namespaces: %v", err)
	}
	cmd := q.withScript(`sleep 0.1 & sleep 0.1 &`)
	cmd.SysProcAttr = asPID1
	w := q.startCommand(cmd)
	q.awaitDone(1)
	isChild := regexp.MustCompile(fmt.Sprintf(`\) . %d `, cmd.Process.Pid))
	waittest.Until(q.t, "the worker has no children", func() bool {
		files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
		return !slices.ContainsFunc(files, func(file string) bool {
			stat, _ := os.ReadFile(file) // the process may have ended
			return isChild.Match(stat)
		})
	})
	w.stop()
}
