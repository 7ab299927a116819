package node

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Shell runs command lines, in which millrace connects to one server.
type Shell struct {
	*testing.T
	goredis.Client
	Dir string
	env []string
}

// NewShell returns a shell for the server at addr.
func NewShell(t *testing.T, addr string) *Shell {
	h := NewHandbook(t)
	return &Shell{t, PlainClient(t, addr), h.Dir, append(h.env, "MILLRACE_ADDR="+addr, "TMPDIR="+h.Dir)}
}

// Background is a command line that is running.
type Background struct {
	*exec.Cmd
	t     *testing.T
	Input io.WriteCloser
	log   string // path of its output
	Ended chan struct{}
}

// Do runs a Redis command, and returns its reply as text.
func (sh *Shell) Do(command string) string {
	sh.Helper()
	var args []any
	for _, word := range strings.Fields(command) {
		args = append(args, word)
	}
	return fmt.Sprint(MustDo(sh.T, sh.Client, args...))
}

// Start starts a command line.
func (sh *Shell) Start(line string) *Background {
	out, err := os.CreateTemp(sh.Dir, "out")
	must.OK(sh, err)
	defer out.Close()
	b := &Background{Cmd: exec.Command("bash", "-o", "pipefail", "-c", line), t: sh.T, log: out.Name(), Ended: make(chan struct{})}
	b.Dir, b.Env, b.Stdout, b.Stderr = sh.Dir, sh.env, out, out
	b.Input, err = b.StdinPipe()
	must.OK(sh, cmp.Or(err, b.Start()))
	go func() {
		defer close(b.Ended)
		_ = b.Wait()
	}()
	sh.Cleanup(func() {
		_ = b.Process.Kill()
		<-b.Ended
	})
	return b
}

// Succeeds runs a command line, whose output must contain the texts.
func (sh *Shell) Succeeds(line string, texts ...string) string {
	sh.Helper()
	return sh.Start(line).Exits(0, texts...)
}

// Output returns the output so far.
func (b *Background) Output() string {
	text, _ := os.ReadFile(b.log)
	return string(text)
}

// Awaits waits for a text in the output.
func (b *Background) Awaits(text string) {
	b.t.Helper()
	waittest.Until(b.t, text, func() bool {
		select {
		case <-b.Ended:
			b.Exits(0, text)
		default:
		}
		return strings.Contains(b.Output(), text)
	})
}

// Exits waits for the end, and checks the exit code and the output.
func (b *Background) Exits(code int, texts ...string) string {
	b.t.Helper()
	<-b.Ended
	out := b.Output()
	if b.ProcessState.ExitCode() != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		b.t.Fatalf("%s: %v, want %d and %q:\n%.3000s", b.Args[4], b.ProcessState, code, texts, out)
	}
	return out
}
