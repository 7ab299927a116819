package node

import (
	"bufio"
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// RunProgram runs a subcommand of the binary and returns its output.
func RunProgram(t *testing.T, args ...string) (string, error) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), Program(t), args...).CombinedOutput()
	return string(out), err
}

// Prints runs the binary and returns its output, which must contain words.
func Prints(t *testing.T, words string, args ...string) string {
	t.Helper()
	out, err := RunProgram(t, args...)
	if !strings.Contains(out, words) {
		t.Fatalf("%v: %v, and no %q in\n%s", args, err, words, out)
	}
	return out
}

// RedisTool runs a Redis tool against p with the given input, and returns its output.
func RedisTool(t *testing.T, p *Server, input string, name string, args ...string) string {
	t.Helper()
	out, err := TryRedisTool(t, p, input, name, args...)
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return out
}

// TryRedisTool is like RedisTool for a tool that may fail.
func TryRedisTool(t *testing.T, p *Server, input string, name string, args ...string) (string, error) {
	t.Helper()
	path := suite.Tool(t, name)
	host, port, err := net.SplitHostPort(p.Addr)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, append([]string{"-h", host, "-p", port}, args...)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// StartCommand runs a program until the test ends, and returns its output.
func StartCommand(t *testing.T, run *exec.Cmd) *bufio.Reader {
	t.Helper()
	out, err := run.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = run.Process.Kill()
		_ = run.Wait()
	})
	return bufio.NewReader(patientPipe{out.(*os.File)})
}

// maxSilence is how long a test waits for more output of a program.
const maxSilence = 5 * time.Minute

// patientPipe is a pipe whose reads fail after maxSilence.
type patientPipe struct{ file *os.File }

func (p patientPipe) Read(b []byte) (int, error) {
	if err := p.file.SetReadDeadline(time.Now().Add(maxSilence)); err != nil {
		return 0, err
	}
	return p.file.Read(b)
}

// RunCode builds and starts a Go program, and returns its output.
func RunCode(t *testing.T, code string) *bufio.Reader {
	t.Helper()
	return StartCommand(t, exec.Command(BuildCode(t, code)))
}

// BuildCode builds a Go program, and returns its path.
func BuildCode(t *testing.T, code string) string {
	t.Helper()
	source := filepath.Join(t.TempDir(), "main.go")
	if err := os.WriteFile(source, []byte(code), 0o600); err != nil {
		t.Fatal(err)
	}
	return Build(t, source)
}

// Build builds a Go package or file, and returns the path of the program.
func Build(t *testing.T, source string) string {
	t.Helper()
	if err := suite.TrackSources(source); err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(t.TempDir(), "program")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", program, source).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}

// PortOf returns the port of an address.
func PortOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}
