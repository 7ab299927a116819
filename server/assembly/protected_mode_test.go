package assembly

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// strangers is a listener on this machine. While far is set, its clients seem to come from another
// machine.
type strangers struct {
	net.Listener
	far *atomic.Bool
}

// stranger is a connection that seems to come from another machine.
type stranger struct{ net.Conn }

func (s stranger) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7), Port: 50_000} // an address that is reserved for documentation
}

func (s strangers) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	if err == nil && s.far.Load() {
		return stranger{c}, nil
	}
	return c, err
}

// serveStrangers runs a node whose clients seem to come from another machine while far is set.
func serveStrangers(t *testing.T, far *atomic.Bool, change func(*config.Config), use func(dial func() *servertest.Client)) {
	t.Helper()
	listen := func(addr string) (net.Listener, error) {
		l, err := net.Listen("tcp", addr)
		return strangers{l, far}, err
	}
	c := servertest.Config(func(c *config.Config) { c.Listener = config.ListenerRedcon }, change)
	p := run(t, func() (*Node, error) {
		return openOn(t.Context(), Outside{FS: newDisk(), Listen: listen}, c, discard)
	}).awaitReady(t)
	use(func() *servertest.Client { return dial(t, p) })
	if err := p.stop(t); err != nil {
		t.Error(err)
	}
}

// Without a password only clients on this machine are served. A password that is set later lets the
// others in.
func TestProtectedMode(t *testing.T) {
	t.Parallel()
	var far atomic.Bool
	serveStrangers(t, &far, func(*config.Config) {}, func(dial func() *servertest.Client) {
		near := dial()
		near.Must(t, "PING")
		far.Store(true)
		if got, err := dial().Next(); err != nil || !strings.HasPrefix(got.(resptest.Error).Error(), "DENIED ") {
			t.Errorf("a stranger got %v, %v", got, err)
		}
		near.Must(t, "CONFIG SET requirepass pw")
		remote := dial()
		if got, _ := remote.Do(t, "PING").(resptest.Error); !strings.HasPrefix(string(got), "NOAUTH") {
			t.Errorf("a stranger without the password got %v", got)
		}
		remote.Must(t, "AUTH pw")
		remote.Must(t, "PING")
	})
	serveStrangers(t, &far, func(c *config.Config) { c.ProtectedMode = false }, func(dial func() *servertest.Client) {
		dial().Must(t, "PING")
	})
}

func TestDebugForThisMachineOnly(t *testing.T) {
	t.Parallel()
	var far atomic.Bool
	serveStrangers(t, &far, func(c *config.Config) { c.ProtectedMode, c.EnableDebugCommand = false, config.DebugLocal }, func(dial func() *servertest.Client) {
		dial().Must(t, "DEBUG SLEEP 0")
		far.Store(true)
		if got, _ := dial().Do(t, "DEBUG SLEEP 0").(resptest.Error); !strings.HasPrefix(string(got), "ERR DEBUG command not allowed") {
			t.Errorf("from another machine: %v", got)
		}
	})
}
