package node_test

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
)

// A process that has logged something has installed its SIGTERM handler, so the signal must not kill it.
func TestUnheard(t *testing.T) {
	for _, test := range []struct {
		script  string
		unheard bool
	}{
		{"kill -TERM $$", true},
		{"echo begun >&2; kill -TERM $$", false},
		{"kill -KILL $$", false},
		{"exit 1", false},
	} {
		p, err := node.Launch(exec.Command("sh", "-c", test.script))
		if err != nil {
			t.Fatal(err)
		}
		if err := p.Wait(); err == nil {
			t.Errorf("%s: a clean end", test.script)
		}
		if got := p.KilledDuringStartup(); got != test.unheard {
			t.Errorf("%s: unheard: %v", test.script, got)
		}
	}
}

func TestFreezeReturnsAfterTheProcessHasStopped(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc")
	}
	p, err := node.Launch(exec.Command("sleep", "600"))
	must.OK(t, err)
	defer p.Kill()
	for range 200 {
		must.OK(t, p.Freeze())
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Pid()))
		must.OK(t, err)
		if !strings.Contains(string(status), "(stopped)") {
			t.Fatalf("%.100s", status)
		}
		must.OK(t, p.Thaw())
	}
}
