package node

import (
	"errors"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// RawConn is a connection on which tests send and read raw bytes.
type RawConn struct {
	*net.TCPConn
	T *testing.T
}

// DialRaw connects until the test ends.
func DialRaw(t *testing.T, addr string) RawConn {
	t.Helper()
	return DialRawBy(t, new(net.Dialer), addr)
}

// DialRawBy is like DialRaw with a given dialer.
func DialRawBy(t *testing.T, by *net.Dialer, addr string) RawConn {
	t.Helper()
	conn, err := by.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(waittest.Patience)); err != nil {
		t.Fatal(err)
	}
	return RawConn{conn.(*net.TCPConn), t}
}

// abbreviate shortens a text for test output.
func abbreviate(b []byte) string {
	if len(b) > 600 {
		return regexp.MustCompile(`\s+`).ReplaceAllString(string(b[:300]), " ") + " ... " + string(b[len(b)-300:])
	}
	return strings.ReplaceAll(string(b), "\r\n", `\r\n`)
}

// Encode encodes words as a RESP array.
func Encode(words ...string) string { return string(resptest.Encode(words)) }

// Login sends a command that authenticates, unless it is empty.
func (c RawConn) Login(with string) {
	c.T.Helper()
	if with != "" {
		c.Send(with)
		c.Expect("+OK\r\n", false, false)
	}
}

// Send writes text.
func (c RawConn) Send(text string) {
	c.T.Helper()
	if _, err := io.WriteString(c, text); err != nil && !errors.Is(err, syscall.EPIPE) && !errors.Is(err, syscall.ECONNRESET) {
		c.T.Fatal(err)
	}
}

// Expect reads len(want) bytes and compares them. If closes is set, it also expects EOF. If resetIsEnd is set, a reset counts as EOF,
// because the server may close with unread input.
func (c RawConn) Expect(want string, closes, resetIsEnd bool) {
	c.T.Helper()
	if err := c.SetReadDeadline(time.Now().Add(waittest.Patience)); err != nil {
		c.T.Fatal(err)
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
			c.T.Fatalf("got %s, want %s, then %v", abbreviate(got), abbreviate([]byte(want)), err)
		}
		break
	}
	if !matches(got) {
		c.T.Fatalf("got %s, want %s", abbreviate(got), abbreviate([]byte(want)))
	}
}

// Reply reads one reply. unread holds the bytes that an earlier call read past its reply.
func (c RawConn) Reply(unread []byte) (text string, rest []byte) {
	c.T.Helper()
	if err := c.SetReadDeadline(time.Now().Add(waittest.Patience)); err != nil {
		c.T.Fatal(err)
	}
	b := make([]byte, 64<<10)
	for {
		if text, rest, err := commandstest.Render(unread); err == nil {
			return text, slices.Clone(rest)
		}
		n, err := c.Read(b)
		if err != nil {
			c.T.Fatalf("the reply ends after %q: %v", unread, err)
		}
		unread = append(unread, b[:n]...)
	}
}

// ReadUntil reads until it has received end.
func (c RawConn) ReadUntil(end string) {
	c.T.Helper()
	var got []byte
	b := make([]byte, 64<<10)
	for !strings.HasSuffix(string(got), end) {
		n, err := c.Read(b)
		got = append(got, b[:n]...)
		if err != nil {
			c.T.Fatalf("%v after %s", err, abbreviate(got))
		}
	}
}

// SkipPast reads and discards input through the given text.
func (c RawConn) SkipPast(end string) {
	c.T.Helper()
	var got []byte
	for one := make([]byte, 1); !strings.HasSuffix(string(got), end); got = append(got, one[0]) {
		if _, err := io.ReadFull(c, one); err != nil {
			c.T.Fatalf("got %s, %v", abbreviate(got), err)
		}
	}
}

// ExpectOne reads exactly the expected bytes, and leaves any further bytes unread.
func (c RawConn) ExpectOne(want string) {
	c.T.Helper()
	got := make([]byte, len(want))
	if n, err := io.ReadFull(c, got); string(got) != want {
		c.T.Fatalf("got %s, want %s, %v", abbreviate(got[:n]), abbreviate([]byte(want)), err)
	}
}
