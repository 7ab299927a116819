//go:build linux

package resp

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/millrace-io/millrace/internal/testing/certtest"
)

// changer is a connection that modifies the bytes written to it.
type changer struct {
	net.Conn
	change func([]byte) // may be nil
}

func (c *changer) Write(p []byte) (int, error) {
	if c.change != nil {
		c.change(p)
	}
	return c.Conn.Write(p)
}

// secured returns a server's socket after its handshake, and its client. The connection has small
// buffers.
func secured(t *testing.T) (*tlsSocket, *tls.Conn) {
	t.Helper()
	served, far, err := socketPair()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { far.Close(); served.Close() })
	if err := errors.Join(served.SetWriteBuffer(4096), far.(*net.UnixConn).SetWriteBuffer(4096)); err != nil {
		t.Fatal(err)
	}
	ca := certtest.New(t)
	ca.Sign("node", nil)
	server := tls.Server(&carrier{served}, ca.Config("node"))
	client := tls.Client(&changer{Conn: far}, &tls.Config{InsecureSkipVerify: true})
	shaken := make(chan error, 1)
	go func() { shaken <- client.Handshake() }()
	if err := errors.Join(server.Handshake(), <-shaken); err != nil {
		t.Fatal(err)
	}
	raw, err := served.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	fd := -1
	if err := raw.Control(func(original uintptr) { fd = int(original) }); err != nil {
		t.Fatal(err)
	}
	return newTLSSocket(server, fd), client
}

// awaitSocket waits until the socket can be read or written.
func awaitSocket(t *testing.T, s *tlsSocket, events int16) {
	t.Helper()
	if _, err := unix.Poll([]unix.PollFd{{Fd: int32(s.below.fd), Events: events}}, -1); err != nil && err != unix.EINTR {
		t.Fatal(err)
	}
}

func TestTLSSocketThatIsAlwaysFull(t *testing.T) {
	s, client := secured(t)
	sent := bytes.Repeat([]byte("0123456789abcdef\n"), 50000)
	got, full := make(chan []byte), make(chan struct{})
	go func() {
		<-full
		all, err := io.ReadAll(client) // fails unless the server sends close_notify
		if err != nil {
			t.Error(err)
		}
		got <- all
	}()
	waits := 0
	for rest := sent; len(rest) > 0; {
		n, err := s.write(rest)
		if err == unix.EAGAIN {
			waits++
			if waits == 1 {
				close(full)
			}
			awaitSocket(t, s, unix.POLLOUT)
			continue
		}
		if err != nil || n > maxRecord {
			t.Fatal(n, err)
		}
		rest = rest[n:]
	}
	for s.end() == unix.EAGAIN {
		awaitSocket(t, s, unix.POLLOUT)
	}
	if all := <-got; !bytes.Equal(all, sent) {
		t.Errorf("the client has %d bytes of %d, after %d waits", len(all), len(sent), waits)
	}
}

func TestTLSSocketReadsToTheEnd(t *testing.T) {
	s, client := secured(t)
	sent := bytes.Repeat([]byte("0123456789abcdef\n"), 50000)
	go func() {
		if _, err := client.Write(sent); err != nil {
			t.Error(err)
		}
		client.CloseWrite()
	}()
	var got []byte
	for p := make([]byte, 5000); ; {
		n, err := s.read(p)
		if err == unix.EAGAIN {
			if s.more() {
				t.Fatal("says that there is more, and has nothing")
			}
			awaitSocket(t, s, unix.POLLIN)
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if n == 0 {
			break
		}
		got = append(got, p[:n]...)
	}
	if !bytes.Equal(got, sent) {
		t.Errorf("got %d bytes of %d", len(got), len(sent))
	}
}

// A record that was modified in transit is never read, whichever byte was changed. If the length in the header was changed, the server
// waits for the rest.
func TestChangedRecordIsNotRead(t *testing.T) {
	const record = 5 + len("PING\r\n") + 1 + 16 // header, payload, content type and authentication tag
	for at := range record {
		s, client := secured(t)
		client.NetConn().(*changer).change = func(p []byte) {
			if len(p) != record {
				t.Errorf("a record of %d bytes", len(p))
			}
			p[at] ^= 1
		}
		if _, err := client.Write([]byte("PING\r\n")); err != nil {
			t.Fatal(err)
		}
		if n, err := s.read(make([]byte, 100)); n != 0 || err == nil {
			t.Errorf("byte %d was changed: read %d bytes (%v)", at, n, err)
		}
	}
}

// A client may request key updates as often as it likes, and the server responds to each. A client that does not read the responses is
// disconnected.
func TestClientThatNeverReadsAnswersOfTLS(t *testing.T) {
	s, _ := secured(t)
	answer := make([]byte, 27)
	for range maxRest {
		if _, err := s.below.Write(answer); err != nil {
			break
		}
	}
	if len(s.below.rest) > maxRest {
		t.Errorf("%d bytes wait", len(s.below.rest))
	}
	if _, err := s.read(make([]byte, 10)); !errors.Is(err, errNeverReads) {
		t.Errorf("the connection goes on: %v", err)
	}
}
