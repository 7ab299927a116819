//go:build unix

package child

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// runAsWorker runs a script that leaves a daemon, which echoes standard input to standard output.
// It then dies while a second script waits for a command, which holds standard error.
func runAsWorker(t *testing.T) {
	finished := Command(t.Context(), "sh", "-c", "cat <&3 &")
	finished.Stdout = os.Stdout
	finished.ExtraFiles = []*os.File{os.Stdin}
	_, err := Run(finished)
	must.OK(t, err)

	running := Command(t.Context(), "sh", "-c", "sleep 900 & echo; wait")
	running.Stderr = os.Stderr
	started, w := pipe(t)
	running.Stdout = w
	go func() { _, _ = Run(running) }()
	_, err = started.Read(make([]byte, 1))
	must.OK(t, err)
	awaited.starting.Lock() // Run has registered the process
	must.OK(t, syscall.Kill(os.Getpid(), syscall.SIGKILL))
	select {}
}

func pipe(t *testing.T) (r, w *os.File) {
	r, w, err := os.Pipe()
	must.OK(t, err)
	must.OK(t, r.SetReadDeadline(time.Now().Add(waittest.Patience)))
	t.Cleanup(func() {
		r.Close()
		w.Close()
	})
	return r, w
}

func TestKilledWorkerEndsOnlyTheCommandsOfRunningPrograms(t *testing.T) {
	if os.Getenv("RUN_AS_WORKER") != "" {
		runAsWorker(t)
	}
	stdin, toDaemon := pipe(t)
	fromDaemon, stdout := pipe(t)
	fromCommand, stderr := pipe(t)
	worker := exec.Command(os.Args[0], "-test.run", t.Name())
	worker.Env = append(os.Environ(), "RUN_AS_WORKER=1")
	worker.Stdin, worker.Stdout, worker.Stderr = stdin, stdout, stderr
	if err := worker.Run(); fmt.Sprint(err) != "signal: killed" {
		t.Fatalf("the worker ended with %v", err)
	}
	stdout.Close()
	stderr.Close()
	if _, err := io.ReadAll(fromCommand); err != nil {
		t.Fatalf("the command outlived the worker: %v", err)
	}
	fmt.Fprint(toDaemon, "alive")
	toDaemon.Close()
	if echo, err := io.ReadAll(fromDaemon); string(echo) != "alive" {
		t.Errorf("the daemon of a finished program replied %q, %v", echo, err)
	}
}
