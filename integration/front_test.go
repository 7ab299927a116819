package integration

import (
	"errors"
	"io"
	"net"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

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
	for _, listener := range listeners {
		t.Run(listener, func(t *testing.T) {
			markListener(t, listener)
			open := serve(t, t.TempDir(), "--listener", listener)
			playRows(t, open.Addr, "", openRows)
			playRows(t, open.Addr, "", protocolRows)
			locked := serve(t, t.TempDir(), "--listener", listener, "--requirepass", "pw")
			playRows(t, locked.Addr, "", lockedRows)
			playRows(t, locked.Addr, "AUTH pw\r\n", protocolRows)
			open.stop()
			locked.stop()
		})
	}
}

// Protocol errors take precedence over the authentication error.
func TestFrontProtocolErrorsBeforeLogin(t *testing.T) {
	t.Parallel()
	for _, listener := range listeners {
		t.Run(listener, func(t *testing.T) {
			markListener(t, listener)
			p := serve(t, t.TempDir(), "--listener", listener, "--requirepass", "pw")
			for _, r := range protocolRows {
				if strings.HasPrefix(r.want, "-ERR Protocol error") {
					t.Run(r.name, func(t *testing.T) { r.play(t, p.Addr, "", false) })
				}
			}
			p.stop()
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
	c := dialRaw(t, addr)
	c.login(login)
	send, want := r.send, r.want
	if !r.closes && !strings.Contains(r.name, "before login") {
		send, want = send+sentinelSend, want+sentinelWant
	}
	c.write(send)
	c.expect(want, r.closes, resetIsEnd)
}

func (r row) playSplit(t *testing.T, addr, login string) {
	c := dialRaw(t, addr)
	c.login(login)
	for i := range len(r.send) {
		if _, err := c.Write([]byte{r.send[i]}); err != nil {
			break // the server closed the connection early; the received bytes explain why
		}
	}
	c.expect(r.want, r.closes, true)
}

// rawConn is a connection on which tests send and read raw bytes.
type rawConn struct {
	*net.TCPConn
	t *testing.T
}

func dialRaw(t *testing.T, addr string) rawConn {
	t.Helper()
	return dialRawBy(t, new(net.Dialer), addr)
}

// dialSmall returns a connection with a small receive buffer. The size is set before connecting: if the buffer of an open connection
// shrinks, the kernel drops segments that the server was already allowed to send, along with their ACKs, and a write on this side may
// block forever.
func dialSmall(t *testing.T, addr string) rawConn {
	t.Helper()
	return dialRawBy(t, &net.Dialer{Control: func(_, _ string, c syscall.RawConn) (err error) {
		failed := c.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4096) })
		return errors.Join(failed, err)
	}}, addr)
}

func dialRawBy(t *testing.T, by *net.Dialer, addr string) rawConn {
	t.Helper()
	conn, err := by.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	return rawConn{conn.(*net.TCPConn), t}
}

func (c rawConn) login(with string) {
	c.t.Helper()
	if with != "" {
		c.write(with)
		c.expect("+OK\r\n", false, false)
	}
}

func (c rawConn) write(text string) {
	c.t.Helper()
	if _, err := io.WriteString(c, text); err != nil && !errors.Is(err, syscall.EPIPE) && !errors.Is(err, syscall.ECONNRESET) {
		c.t.Fatal(err)
	}
}

// expect reads len(want) bytes and compares them. If closes is set, it also expects EOF. If resetIsEnd is set, a reset counts as EOF,
// because the server may close with unread input.
func (c rawConn) expect(want string, closes, resetIsEnd bool) {
	c.t.Helper()
	if err := c.SetReadDeadline(time.Now().Add(patience)); err != nil {
		c.t.Fatal(err)
	}
	matches := func(got []byte) bool { return string(got) == want }
	hopeless := func(got []byte) bool { return !strings.HasPrefix(want, string(got)) }
	if strings.Contains(want, "<int>") {
		matches = regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), "<int>", `\d+`) + "$").Match
		hopeless = func(got []byte) bool { return !closes && len(got) > len(want)+100 }
	}
	var got []byte
	b := make([]byte, 64<<10)
	for closes || !matches(got) {
		n, err := c.Read(b)
		got = append(got, b[:n]...)
		if err == nil {
			if hopeless(got) {
				break
			}
			continue
		}
		ended := err == io.EOF || resetIsEnd && errors.Is(err, syscall.ECONNRESET)
		if !ended || !closes {
			c.t.Fatalf("got %s, want %s, then %v", abbreviate(got), abbreviate([]byte(want)), err)
		}
		break
	}
	if !matches(got) {
		c.t.Fatalf("got %s, want %s", abbreviate(got), abbreviate([]byte(want)))
	}
}

// abbreviate shortens a text for test output.
func abbreviate(b []byte) string {
	if len(b) > 600 {
		return regexp.MustCompile(`\s+`).ReplaceAllString(string(b[:300]), " ") + " ... " + string(b[len(b)-300:])
	}
	return strings.ReplaceAll(string(b), "\r\n", `\r\n`)
}
