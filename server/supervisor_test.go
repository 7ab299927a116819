package server

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// listening takes the place of a supervisor: it hears what the node tells it, as systemd does.
func listening(t *testing.T) (heard func(state string)) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "notify")
	l, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	t.Setenv("WATCHDOG_USEC", "300000")
	all := ""
	return func(state string) {
		t.Helper()
		b := make([]byte, 4096)
		for deadline := time.Now().Add(patience); ; {
			if _, rest, found := strings.Cut(all, state); found {
				all = rest
				return
			}
			_ = l.SetReadDeadline(deadline)
			n, err := l.Read(b)
			if err != nil {
				t.Fatalf("waited in vain for %q: %v; heard %q", state, err, all)
			}
			all += string(b[:n]) + "\n"
		}
	}
}

func TestSupervisorHearsOfTheNode(t *testing.T) {
	heard := listening(t)
	p := start(t, newDisk())
	heard("READY=1\nSTATUS=accepting commands on " + p.addr)
	heard("WATCHDOG=1")
	c := dial(t, p)
	c.must(t, "CLIENT PAUSE 2000 ALL")
	heard("STATUS=Clients cannot write here: CLIENT PAUSE is in effect")
	heard("WATCHDOG=1")
	heard("STATUS=accepting commands on " + p.addr)
	if err := p.stop(t); err != nil {
		t.Fatal(err)
	}
	heard("STOPPING=1")
}

// A supervisor that starts one node after the other must come to the next one, though a node alone can't do anything.
func TestSupervisorIsNotHeldUpByMissingNodes(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for 20 s, and sets variables, so it cannot run in parallel")
	heard := listening(t)
	ctx, cancel := context.WithCancel(t.Context())
	p := run(t, func() (*Node, error) {
		return open(ctx, Outside{FS: newDisk()}, testConfig(founding(t, 2)[0]), discard)
	})
	heard("READY=1\nSTATUS=waiting for another node of the cluster")
	cancel()
	if err := p.wait(t); !errors.Is(err, context.Canceled) {
		t.Errorf("ended with %v", err)
	}

	nodes, disks := threeNodes(t)
	for _, n := range nodes {
		n.stop(t)
	}
	launch(t, disks[1], testConfig(clustered(nil)))
	heard("READY=1\nSTATUS=this node is waiting for a quorum: 1 of 3 nodes are reachable")
}

func TestWatchdogIsNotFedByANodeThatHangs(t *testing.T) {
	heard := listening(t)
	p := start(t, newDisk())
	heard("READY=1")
	if err := p.answers(t.Context(), time.Minute); err != nil {
		t.Errorf("it answers, but: %v", err)
	}
	if err := p.answers(t.Context(), time.Nanosecond); err == nil {
		t.Error("a reply that comes too late counts")
	}
}
