package resp_test

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/resp"
)

// identity is a server's certificate, and what clients need to trust it.
type identity struct {
	server func() *tls.Config
	client *tls.Config
}

// newIdentity returns an identity for 127.0.0.1.
func newIdentity(t testing.TB) identity {
	t.Helper()
	ca := certtest.New(t)
	ca.Sign("node", nil)
	server := ca.Config("node")
	server.DynamicRecordSizingDisabled = true
	return identity{func() *tls.Config { return server }, ca.Config("")}
}

// onTLS runs a test with both listener kinds, with TLS on f.more[0] in addition to the plaintext address. dial connects to the TLS
// address.
func onTLS(t *testing.T, o resp.Options, test func(t *testing.T, f *fixture, dial func() *client)) {
	id := newIdentity(t)
	secure := resp.Listener{Addr: "127.0.0.1:0", TLS: id.server}
	for _, kind := range suite.Listeners[resp.ListenerKind]() {
		t.Run(string(kind), func(t *testing.T) {
			o := o
			o.Listener = kind
			f := start(t, o, "", secure)
			test(t, f, func() *client {
				nc, err := tls.Dial("tcp", f.more[0], id.client)
				return f.client(nc, err)
			})
		})
	}
}

func TestTLS(t *testing.T) {
	onTLS(t, resp.Options{}, func(t *testing.T, f *fixture, dial func() *client) {
		c := dial()
		value := strings.Repeat("v", 3<<20)
		go func() {
			io.WriteString(c, command("set", "a")+command("echo", value)+"get a\r\nQUIT\r\n")
			c.Conn.(*tls.Conn).CloseWrite()
		}()
		want := "+OK\r\n$3145728\r\n" + value + "\r\n$3\r\n0:a\r\n+OK\r\n"
		got, err := io.ReadAll(c)
		if err != nil || string(got) != want {
			t.Errorf("got %d bytes (%v), want %d", len(got), err, len(want))
		}
		plain := f.client(net.Dial("tcp", f.more[0])) // a client without TLS does not affect others
		plain.send("PING\r\n")
		io.ReadAll(plain)
		f.awaitClients(0)
	})
}

func TestMessagesBetweenPlainAndTLS(t *testing.T) {
	onTLS(t, resp.Options{}, func(t *testing.T, f *fixture, dial func() *client) {
		plain, secure := f.dial(), dial()
		plain.subscribe()
		secure.subscribe()
		plain.send("%s", command("SPUBLISH", "c", "from plain"))
		secure.expect(smessage("from plain"))
		plain.expect(":2\r\n" + smessage("from plain"))
		secure.send("%s", command("SPUBLISH", "c", "from TLS"))
		plain.expect(smessage("from TLS"))
		secure.expect(":2\r\n" + smessage("from TLS"))
	})
}

func TestLimitAndPauseHoldForPlainAndTLS(t *testing.T) {
	l := resp.DefaultLimits()
	l.MaxClients = 2
	onTLS(t, resp.Options{Limits: l}, func(t *testing.T, f *fixture, dial func() *client) {
		both := []*client{f.dial(), dial()}
		for _, c := range both {
			c.send("PING\r\n")
			c.expect("+PONG\r\n")
		}
		f.dial().expectClose("-ERR max number of clients reached\r\n")
		dial().expectClose("-ERR max number of clients reached\r\n")
		f.server.Pause(time.Now().Add(time.Hour), false)
		for _, c := range both {
			c.send("set a\r\n")
		}
		f.await(func() bool { return f.server.Postponed() == 2 })
		f.server.Unpause()
		for _, c := range both {
			c.expect("+OK\r\n")
		}
	})
}

func TestShutdownDrainsPlainAndTLS(t *testing.T) {
	onTLS(t, resp.Options{}, func(t *testing.T, f *fixture, dial func() *client) {
		both := []*client{f.dial(), dial()}
		f.router.set(func() { f.router.holding = true })
		for _, c := range both {
			c.send("set a\r\n")
		}
		f.router.await(func() bool { return len(f.router.held) == 2 })
		done := make(chan error, 1)
		go func() { done <- f.server.Shutdown(context.Background()) }()
		f.await(func() bool {
			nc, err := net.Dial("tcp", f.addr)
			if err == nil {
				nc.Close()
			}
			return err != nil
		})
		f.router.release()
		for _, c := range both {
			c.expectClose("+OK\r\n")
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

func TestUnknownKindOfListener(t *testing.T) {
	if _, err := resp.NewServer(resp.Options{Listener: "gnet"}, testTable(), &fakeNode{}, nil, nil); err == nil {
		t.Error("accepted an unknown kind of listener")
	}
}
