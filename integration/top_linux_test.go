package integration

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
	p := serve(t, dir, "--addr", ports.Reserve(t))
	mustDo(t, p.client(), "XADD", "\x1b[2Jjobs", "*", "do", "mail")

	cmd := exec.CommandContext(t.Context(), node.Program(t), "top", "--addr", p.Addr)
	cmd.Env = append(os.Environ(), "TERM=xterm", "HOME="+t.TempDir())
	tty := openTerminal(t, cmd)
	tty.shows("no consumer groups yet.")
	tty.shows(`\x1b[2Jjobs`)
	p.Kill()
	tty.shows("connection refused")
	p = serve(t, dir, "--addr", p.Addr)
	mustDo(t, p.client(), "XGROUP", "CREATE", "\x1b[2Jjobs", "crew", "$")
	tty.shows(" is lagging.") // the terminal is sent only the end of "no consumer group is lagging."
	tty.types("q")
	if err := cmd.Wait(); err != nil {
		t.Errorf("top ends with %v", err)
	}
}

// top prompts for a user's password without echoing it.
func TestPasswordAtATerminal(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir())
	mustDo(t, p.client(), "ACL", "SETUSER", "ann", "on", ">sesame", "+@all", "~*")
	mustDo(t, p.client(), "ACL", "SETUSER", "default", "off")
	cmd := exec.CommandContext(t.Context(), node.Program(t), "top", "--once", "--addr", p.Addr, "--user", "ann")
	tty := openTerminal(t, cmd)
	tty.shows("Password for ann: ")
	tty.types("sesame\r")
	tty.shows("standalone node · authentication required")
	if err := cmd.Wait(); err != nil || bytes.Contains(tty.seen, []byte("sesame")) {
		t.Errorf("top ends with %v and has shown %q", err, tty.seen)
	}
}

func TestTopOnce(t *testing.T) {
	t.Parallel()
	p := serve(t, t.TempDir(), "--requirepass", "secret")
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
