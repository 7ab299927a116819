package resp

// This is a white-box test, because a peer on another machine is hard to arrange.

import (
	"net"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
)

// bareNode is a node that has users and nothing else.
type bareNode struct {
	commands.Node
	users *commands.Users
}

func (n bareNode) Users() *commands.Users { return n.users }

func nodeWith(password string) bareNode {
	n := bareNode{users: commands.NewUsers(commandstest.Table())}
	n.users.ResumeOwnPassword(password, "")
	return n
}

func TestProtectedMode(t *testing.T) {
	for _, row := range []struct {
		name     string
		peer     string
		mode     bool
		password string
		refused  bool
	}{
		{"stranger", "192.0.2.1:5", true, "", true},
		{"stranger, IPv6", "[2001:db8::1]:5", true, "", true},
		{"loopback", "127.0.0.1:5", true, "", false},
		{"loopback net", "127.1.2.3:5", true, "", false},
		{"loopback, IPv6", "[::1]:5", true, "", false},
		{"loopback, mapped", "[::ffff:127.0.0.1]:5", true, "", false},
		{"mode off", "192.0.2.1:5", false, "", false},
		{"password set", "192.0.2.1:5", true, "sesame", false},
	} {
		t.Run(row.name, func(t *testing.T) {
			l := DefaultLimits()
			l.ProtectedMode = row.mode
			srv, err := NewServer(Options{Limits: l, Listener: ListenerRedcon}, commands.NewTableOf(nil), nodeWith(row.password), nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			peer, err := net.ResolveTCPAddr("tcp", row.peer)
			if err != nil {
				t.Fatal(err)
			}
			got := srv.admit(srv.newSession(nil, &pool{}, srv.owners[0], &inProcessConn{from: peer, to: &net.TCPAddr{}}), peer)
			if (got == protectedMode) != row.refused || got != "" && !row.refused {
				t.Errorf("got %q", got)
			}
		})
	}
}

// A client of a unix socket is always on this machine.
func TestProtectedModeOfUnixSocket(t *testing.T) {
	srv, err := NewServer(Options{Limits: DefaultLimits(), Listener: ListenerRedcon}, commands.NewTableOf(nil), nodeWith(""), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	peer, own := &net.UnixAddr{Net: "unix"}, &net.UnixAddr{Net: "unix", Name: "/m.sock"}
	s := srv.newSession(nil, &pool{}, srv.owners[0], &inProcessConn{from: peer, to: own})
	if got := srv.admit(s, peer); got != "" {
		t.Errorf("got %q", got)
	}
	if s.remote != "/m.sock:0" {
		t.Errorf("addr %s", s.remote)
	}
}

// Silent clients on the TLS port must not exhaust the descriptors that the process needs for itself.
func TestHandshakesCountAsClients(t *testing.T) {
	l := DefaultLimits()
	l.MaxClients = 100
	srv, err := NewServer(Options{Limits: l, Listener: ListenerRedcon}, commands.NewTableOf(nil), nodeWith(""), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for open, want := range map[int64]int{0: 100 + maxRefused, 60: 40 + maxRefused, 100 + maxRefused: 1, 200: 1} {
		srv.open.Store(open)
		if got := srv.handshakeLimit(); got != want {
			t.Errorf("with %d connections %d handshakes may run, want %d", open, got, want)
		}
	}
	l.MaxClients = 10_000
	srv.SetLimits(l)
	srv.open.Store(0)
	if got := srv.handshakeLimit(); got != maxHandshakes {
		t.Errorf("%d handshakes may run", got)
	}
}
