package resp_test

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/resp"
)

func TestNewConnectionHasTheCurrentSocketOptions(t *testing.T) {
	f := start(t, resp.Options{Listener: resp.ListenerEpoll}, "")
	for _, seconds := range []int{300, 300, 300, 60, 60, 60, 0, 0, 0, 90} {
		limits := resp.DefaultLimits()
		limits.TCPKeepalive = time.Duration(seconds) * time.Second
		f.server.SetLimits(limits)
		c := f.dial()
		c.send("PING\r\n")
		c.expect("+PONG\r\n")
		var client commands.ClientInfo
		f.server.EachClient(func(info commands.ClientInfo) {
			if info.ID > client.ID {
				client = info
			}
		})
		if client.Addr != c.LocalAddr().String() || client.LocalAddr != f.addr {
			t.Errorf("got a connection from %s to %s, want %s to %s", client.Addr, client.LocalAddr, c.LocalAddr(), f.addr)
		}
		option := func(level, name int) int {
			value, err := unix.GetsockoptInt(client.FD, level, name)
			must.OK(t, err)
			return value
		}
		if option(unix.IPPROTO_TCP, unix.TCP_NODELAY) == 0 {
			t.Error("TCP_NODELAY is off")
		}
		if got := option(unix.SOL_SOCKET, unix.SO_KEEPALIVE) * option(unix.IPPROTO_TCP, unix.TCP_KEEPIDLE); got != seconds {
			t.Errorf("keep-alive probes begin after %d s, want %d", got, seconds)
		}
	}
}
