package standalone

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// The timeout setting closes only idle clients, not those that are blocked on a key, subscribed, or running MONITOR.
func TestTimeoutClosesIdleClients(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, []string{"--timeout", "1s"}, func(t *testing.T, p *node.Server) {
		blocked, monitor, subscribed, idle := node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr), node.DialRaw(t, p.Addr)
		monitor.Send("CLIENT SETNAME watcher\r\nMONITOR\r\n")
		monitor.Expect("+OK\r\n+OK\r\n", false, false)
		subscribed.Send("SUBSCRIBE c\r\n")
		subscribed.Expect("*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n", false, false)
		blocked.Send("XREAD BLOCK 3000 STREAMS k $\r\n")
		idle.Send("PING\r\n")
		idle.Expect("+PONG\r\n", true, false)
		blocked.Expect("*-1\r\n", true, false) // it becomes idle once its command times out
		subscribed.Send("PING\r\n")
		subscribed.Expect("*2\r\n$4\r\npong\r\n$0\r\n\r\n", false, false)
		if flags := node.ClientField(t, p.Client(), "watcher", "flags"); flags != "O" {
			t.Errorf("flags of the monitor: %s", flags)
		}
	})
}

// /proc shows which connections have a keep-alive timer.
func TestTCPKeepalive(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/proc/net/tcp"); err != nil {
		t.Skip("this system does not show the timers of connections")
	}
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) {
		with := node.DialRaw(t, p.Addr)
		with.Send("CONFIG SET tcp-keepalive 0\r\n")
		with.Expect("+OK\r\n", false, false)
		without := node.DialRaw(t, p.Addr)
		without.Send("PING\r\n")
		without.Expect("+PONG\r\n", false, false)
		waittest.Until(t, "a keep-alive timer, and none", func() bool {
			return timerOf(t, with) == "02" && timerOf(t, without) == "00"
		})
	})
}

// timerOf returns the kernel's timer state for the server's end of a connection: 02 for keep-alive, 00 for none.
func timerOf(t *testing.T, c node.RawConn) string {
	t.Helper()
	table, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		t.Fatal(err)
	}
	port := func(a net.Addr) string { return fmt.Sprintf(":%04X", a.(*net.TCPAddr).Port) }
	for line := range strings.Lines(string(table)) {
		f := strings.Fields(line)
		if len(f) > 5 && strings.HasSuffix(f[1], port(c.RemoteAddr())) && strings.HasSuffix(f[2], port(c.LocalAddr())) {
			timer, _, _ := strings.Cut(f[5], ":")
			return timer
		}
	}
	t.Fatal("the connection is not in the table")
	return ""
}
