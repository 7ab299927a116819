package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Server is a millrace process started by a test.
type Server struct {
	*Process
	T *testing.T
}

// NewServer starts a millrace on dir and waits until it is ready.
func NewServer(t *testing.T, dir string, args ...string) *Server {
	t.Helper()
	p, err := Serve(Program(t), dir, args...)
	return Own(t, p, err)
}

// Own returns a process that is killed at the end of the test.
func Own(t *testing.T, p *Process, err error) *Server {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	return &Server{p, t}
}

// MustStop ends the process with SIGTERM and checks that it stopped cleanly.
func (p *Server) MustStop() {
	p.T.Helper()
	if err := p.Stop(); err != nil {
		p.T.Fatal(err)
	}
}

// MustExit waits for the process to exit, and checks that it exited cleanly.
func (p *Server) MustExit() {
	p.T.Helper()
	if err := p.Wait(); err != nil {
		p.T.Fatal(err)
	}
}

// Client returns a go-redis client that never retries a command.
func (p *Server) Client() goredis.Client {
	return goredis.New(p.T, goredis.Options{Addr: p.Addr, PoolSize: 1})
}

// ClientAs returns a client that authenticates as the given user.
func (p *Server) ClientAs(name, password string) goredis.Client {
	return goredis.New(p.T, goredis.Options{Addr: p.Addr, Username: name, Password: password, PoolSize: 1})
}

// AwaitBlocked waits until n clients are blocked.
func (p *Server) AwaitBlocked(c goredis.Client, n int) {
	p.T.Helper()
	waittest.Until(p.T, fmt.Sprint(n, " clients blocked"), func() bool {
		info, err := c.InfoMap(context.Background(), "clients").Result()
		return err == nil && info["Clients"]["blocked_clients"] == fmt.Sprint(n)
	})
}

var httpAddr = regexp.MustCompile(`over HTTP","addr":"([^"]+)"`)

// Console returns the address of a node's console.
func (p *Server) Console() string {
	if err := trackConsole(); err != nil {
		p.T.Fatal(err)
	}
	found := httpAddr.FindStringSubmatch(p.Log())
	if found == nil {
		p.T.Fatalf("no address for HTTP in the log:\n%s", p.Log())
	}
	return "http://" + found[1]
}

// OnEachListener runs a test once with each listener implementation.
func OnEachListener(t *testing.T, args []string, test func(t *testing.T, p *Server)) {
	t.Helper()
	for _, listener := range Listeners {
		t.Run(listener, func(t *testing.T) {
			MarkListener(t, listener)
			p := NewServer(t, t.TempDir(), append([]string{"--listener", listener}, args...)...)
			test(t, p)
			p.MustStop()
		})
	}
}

// Refusal describes a startup that must fail.
type Refusal struct {
	Args     []string
	Env      []string
	WantText []string // texts that the last line on standard error must contain
	Code     int      // exit code; 0 matches any non-zero code
}

// Refuses starts a node that must exit with the expected code, and give the reason in both its last log record and its last line.
func Refuses(t *testing.T, r Refusal) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, Program(t), append([]string{"serve"}, r.Args...)...)
	cmd.Env = append(os.Environ(), r.Env...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() <= 0 {
		t.Fatalf("ended with %v, want a code; it says:\n%s", err, &stderr)
	}
	if r.Code != 0 && exit.ExitCode() != r.Code {
		t.Errorf("ended with code %d, want %d", exit.ExitCode(), r.Code)
	}
	lines := strings.Split(strings.TrimSuffix(stderr.String(), "\n"), "\n")
	text, records := lines[len(lines)-1], lines[:len(lines)-1]
	failed := func(record string) bool { return strings.Contains(record, `"level":"ERROR"`) }
	switch last := len(records) - 1; {
	case last < 0: // command-line errors are detected before the logger exists
	case !strings.Contains(records[last], `"level":"ERROR","msg":"node exited with an error"`), slices.ContainsFunc(records[:last], failed):
		t.Errorf("the reason must come once in a log record, and once in the last line:\n%s", &stderr)
	}
	for _, s := range r.WantText {
		if !strings.Contains(text, s) {
			t.Errorf("does not name %q: %s", s, text)
		}
	}
	if stdout.Len() > 0 {
		t.Errorf("wrote to the standard output: %s", &stdout)
	}
	t.Logf("code %d: %s", exit.ExitCode(), text)
}
