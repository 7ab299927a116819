package standalone

import (
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// row holds the bytes that a client sends and the bytes that it must receive.
type row struct {
	name, send string
	want       string // <int> matches any number
	old        string // the reply of Redis 7.0 if it differs; "-" if Redis 7.0 cannot run the row
	closes     bool   // the server closes the connection after the reply
}

func TestFrontRows(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	t.Parallel()
	for _, listener := range node.Listeners {
		t.Run(listener, func(t *testing.T) {
			node.MarkListener(t, listener)
			open := node.NewServer(t, t.TempDir(), "--listener", listener)
			playRows(t, open.Addr, "", openRows)
			playRows(t, open.Addr, "", protocolRows)
			locked := node.NewServer(t, t.TempDir(), "--listener", listener, "--requirepass", "pw")
			playRows(t, locked.Addr, "", lockedRows)
			playRows(t, locked.Addr, "AUTH pw\r\n", protocolRows)
			open.MustStop()
			locked.MustStop()
		})
	}
}

// Protocol errors take precedence over the authentication error.
func TestFrontProtocolErrorsBeforeLogin(t *testing.T) {
	t.Parallel()
	for _, listener := range node.Listeners {
		t.Run(listener, func(t *testing.T) {
			node.MarkListener(t, listener)
			p := node.NewServer(t, t.TempDir(), "--listener", listener, "--requirepass", "pw")
			for _, r := range protocolRows {
				if strings.HasPrefix(r.want, "-ERR Protocol error") {
					t.Run(r.name, func(t *testing.T) { r.play(t, p.Addr, "", false) })
				}
			}
			p.MustStop()
		})
	}
}

func TestFrontRowsAgainstRedis(t *testing.T) {
	t.Parallel()
	addr := redistest.Start(t)
	for _, r := range append(append([]row{}, openRows...), protocolRows...) {
		t.Run(r.name, func(t *testing.T) {
			switch r.old {
			case "":
			case "-":
				t.Skip("Redis 7.0 behaves differently")
			default:
				r.want = r.old
			}
			r.play(t, addr, "", true)
		})
	}
}

func playRows(t *testing.T, addr, login string, rows []row) {
	t.Helper()
	for _, r := range rows {
		t.Run(r.name, func(t *testing.T) { r.play(t, addr, login, false) })
		if len(r.send) < 200 {
			t.Run(r.name+", byte by byte", func(t *testing.T) { r.playSplit(t, addr, login) })
		}
	}
}

// The sentinel is sent after a row. Its reply shows that no extra bytes were received, and that the connection still works.
const (
	sentinelSend = "ECHO the-end\r\n"
	sentinelWant = "$7\r\nthe-end\r\n"
)

func (r row) play(t *testing.T, addr, login string, resetIsEnd bool) {
	c := node.DialRaw(t, addr)
	c.Login(login)
	send, want := r.send, r.want
	if !r.closes && !strings.Contains(r.name, "before login") {
		send, want = send+sentinelSend, want+sentinelWant
	}
	c.Send(send)
	c.Expect(want, r.closes, resetIsEnd)
}

func (r row) playSplit(t *testing.T, addr, login string) {
	c := node.DialRaw(t, addr)
	c.Login(login)
	for i := range len(r.send) {
		if _, err := c.Write([]byte{r.send[i]}); err != nil {
			break // the server closed the connection early; the received bytes explain why
		}
	}
	c.Expect(r.want, r.closes, true)
}

// dialSmall returns a connection with a small receive buffer. The size is set before connecting: if the buffer of an open connection
// shrinks, the kernel drops segments that the server was already allowed to send, along with their ACKs, and a write on this side may
// block forever.
func dialSmall(t *testing.T, addr string) node.RawConn {
	t.Helper()
	return node.DialRawBy(t, &net.Dialer{Control: func(_, _ string, c syscall.RawConn) (err error) {
		failed := c.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4096) })
		return errors.Join(failed, err)
	}}, addr)
}
