package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestTopInATerminal(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := node.NewServer(t, dir, "--addr", ports.Reserve(t))
	node.MustDo(t, p.Client(), "XADD", "\x1b[2Jjobs", "*", "do", "mail")

	cmd := exec.CommandContext(t.Context(), node.Program(t), "top", "--addr", p.Addr)
	cmd.Env = append(os.Environ(), "TERM=xterm", "HOME="+t.TempDir())
	tty := node.OpenTerminal(t, cmd)
	tty.Shows("no consumer groups yet.")
	tty.Shows(`\x1b[2Jjobs`)
	p.Kill()
	tty.Shows("connection refused")
	p = node.NewServer(t, dir, "--addr", p.Addr)
	node.MustDo(t, p.Client(), "XGROUP", "CREATE", "\x1b[2Jjobs", "crew", "$")
	tty.Shows(" is lagging.") // the terminal is sent only the end of "no consumer group is lagging."
	tty.Types("q")
	if err := cmd.Wait(); err != nil {
		t.Errorf("top ends with %v", err)
	}
}

// top prompts for a user's password without echoing it.
func TestPasswordAtATerminal(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir())
	node.MustDo(t, p.Client(), "ACL", "SETUSER", "ann", "on", ">sesame", "+@all", "~*")
	node.MustDo(t, p.Client(), "ACL", "SETUSER", "default", "off")
	cmd := exec.CommandContext(t.Context(), node.Program(t), "top", "--once", "--addr", p.Addr, "--user", "ann")
	tty := node.OpenTerminal(t, cmd)
	tty.Shows("Password for ann: ")
	tty.Types("sesame\r")
	tty.Shows("standalone node · authentication required")
	if err := cmd.Wait(); err != nil || bytes.Contains(tty.Seen, []byte("sesame")) {
		t.Errorf("top ends with %v and has shown %q", err, tty.Seen)
	}
}

func TestTopOnce(t *testing.T) {
	t.Parallel()
	p := node.NewServer(t, t.TempDir(), "--requirepass", "secret")
	run := func(args ...string) string {
		out, err := exec.CommandContext(t.Context(), node.Program(t), append([]string{"top", "--addr", p.Addr, "--password", "secret"}, args...)...).Output()
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	for _, text := range []string{run("--once"), run()} { // without a terminal it also runs once
		if !strings.HasPrefix(text, "Ready: no streams yet.\nstandalone node · authentication required · ") || !strings.Contains(text, "\n"+p.Addr) {
			t.Errorf("got\n%s", text)
		}
	}
	var r overview.Report
	if err := json.Unmarshal([]byte(run("--once", "--output", "json")), &r); err != nil || len(r.Nodes) != 1 || r.Nodes[0].Addr != p.Addr {
		t.Errorf("as JSON: %v, %+v", err, r)
	}
}
