package assembly

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// listening takes the place of a supervisor: it hears what the node tells it, as systemd does.
func listening(t *testing.T) (heard func(state string)) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "notify")
	l, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	must.OK(t, err)
	t.Cleanup(func() { _ = l.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	t.Setenv("WATCHDOG_USEC", "300000")
	socket, err := l.SyscallConn()
	must.OK(t, err)
	all, b := "", make([]byte, 4096)
	receive := func(fd uintptr) bool { // never blocks, which would stop the clock of a bubble
		for {
			n, err := syscall.Read(int(fd), b)
			if err != nil {
				return true
			}
			all += string(b[:n]) + "\n"
		}
	}
	return func(state string) {
		t.Helper()
		waittest.Until(t, "the supervisor receives "+state, func() bool {
			must.OK(t, socket.Read(receive))
			return strings.Contains(all, state)
		})
		_, all, _ = strings.Cut(all, state)
	}
}

// launchOn is launch for a bubble, in which a node needs a network in memory.
func launchOn(ctx context.Context, t *testing.T, network *meshtest.Network, fs vfs.FS, change ...func(*config.Config)) *process {
	c := servertest.Config(change...)
	c.Addr, c.Listener = ports.Reserve(t), config.ListenerRedcon
	c.ProtectedMode = false // an address in memory is not a loopback address
	return run(t, func() (*Node, error) {
		return openOn(ctx, Outside{FS: fs, Listen: network.Listen, Dial: network.Dial(c.ClusterAddr)}, c, discard)
	})
}

func TestSupervisorHearsOfTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heard, network := listening(t), meshtest.New()
		p := launchOn(t.Context(), t, network, newDisk()).awaitReady(t)
		heard("READY=1\nSTATUS=accepting commands on " + p.addr)
		heard("WATCHDOG=1")
		conn, err := network.Dial("client:1")(t.Context(), p.addr)
		must.OK(t, err)
		defer conn.Close()
		servertest.NewClient(conn).Must(t, "CLIENT PAUSE 2000 ALL")
		heard("STATUS=Clients cannot write here: CLIENT PAUSE is in effect")
		heard("WATCHDOG=1")
		heard("STATUS=accepting commands on " + p.addr)
		must.OK(t, p.stop(t))
		heard("STOPPING=1")
	})
}

// A supervisor that starts one node after the other must come to the next one, though a node alone can't do anything.
func TestSupervisorIsNotHeldUpByMissingNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, settings := meshtest.New(), founding(t, 3)
		disks := []*vfs.Mem{newDisk(), newDisk(), newDisk()}
		var nodes []*process
		for i, disk := range disks {
			nodes = append(nodes, launchOn(t.Context(), t, network, disk, settings[i]))
		}
		for _, p := range nodes {
			p.awaitReady(t)
			waittest.Until(t, "all are voters", func() bool { return p.votersEverywhere(3) })
		}
		for _, p := range nodes {
			p.stop(t)
		}

		heard := listening(t)
		ctx, cancel := context.WithCancel(t.Context())
		p := launchOn(ctx, t, network, newDisk(), founding(t, 2)[0])
		heard("READY=1\nSTATUS=waiting for another node of the cluster")
		cancel()
		if err := p.wait(t); !errors.Is(err, context.Canceled) {
			t.Errorf("ended with %v", err)
		}

		launchOn(t.Context(), t, network, disks[1], settings[1])
		heard("READY=1\nSTATUS=this node is waiting for a quorum: 1 of 3 nodes are reachable")
	})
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
