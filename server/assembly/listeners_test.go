package assembly

import (
	"crypto/tls"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// Clients reach a node by its address, by TLS and from within its process. An entry that one of
// them adds wakes the others, CLIENT LIST shows all of them, and a stop ends all their connections.
func TestClientsOfAllKindsMeet(t *testing.T) {
	ca := certtest.New(t)
	ca.Sign("node", nil)
	p := start(t, newDisk(), secured(ca))

	browser := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 7), Port: 50123}
	clients := map[string]*servertest.Client{"plain": dial(t, p)}
	connect := func(name string, nc net.Conn, err error) {
		must.OK(t, err)
		t.Cleanup(func() { nc.Close() })
		clients[name] = servertest.NewClient(nc)
	}
	nc, err := tls.Dial("tcp", p.addrs.tls, ca.Config(""))
	connect("TLS", nc, err)
	inside, err := p.front.Dial(t.Context(), browser, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8379})
	connect("inside", inside, err)

	for name, writer := range clients {
		for other, c := range clients {
			if other != name {
				must.OK(t, c.SendLines("XREAD BLOCK 0 STREAMS s $"))
			}
		}
		p.blocked(t, len(clients)-1)
		writer.Must(t, "XADD s * from "+strings.ToLower(name))
		for other, c := range clients {
			if other != name {
				if got, err := c.Next(); err != nil || got == nil {
					t.Errorf("%s hears nothing of %s: %v", other, name, err)
				}
			}
		}
		if list := writer.Must(t, "CLIENT LIST").(string); strings.Count(list, "\n") != len(clients) || !strings.Contains(list, "addr="+browser.String()) {
			t.Errorf("%s sees\n%s", name, list)
		}
	}
	if err := p.stop(t); err != nil {
		t.Error(err)
	}
	for name, c := range clients {
		if got, err := c.Next(); err == nil {
			t.Errorf("%s got %v from a node that has ended", name, got)
		}
	}
}

// A node whose addresses are taken ends before it contacts other nodes. If it joined first, it
// would stay behind as a dead member.
func TestNodeWhoseAddressIsTakenJoinsNothing(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must.OK(t, err)
	defer taken.Close()
	dir, err := os.MkdirTemp("", "mr") // on macOS, t.TempDir is too long for a socket
	must.OK(t, err)
	defer os.RemoveAll(dir)
	socket := filepath.Join(dir, "socket")
	unix, err := net.Listen("unix", socket)
	must.OK(t, err)
	defer unix.Close()
	first := start(t, newDisk(), clustered(nil))
	for name, row := range map[string]struct {
		set   func(*config.Config)
		names string
	}{
		"addr":         {func(c *config.Config) { c.Addr = taken.Addr().String() }, taken.Addr().String()},
		"unixsocket":   {func(c *config.Config) { c.UnixSocket = socket }, socket},
		"cluster-addr": {func(c *config.Config) { c.ClusterAddr = taken.Addr().String() }, "other nodes on " + taken.Addr().String()},
	} {
		t.Run(name, func(t *testing.T) {
			p := launch(t, newDisk(), servertest.Config(clustered(first), row.set))
			err := p.wait(t)
			if err == nil || !strings.Contains(err.Error(), row.names) || !strings.Contains(err.Error(), "already in use: stop the process that is using the ") {
				t.Errorf("ended with %v", err)
			}
			if nodes := first.membership.Cluster.Meta.State().Nodes(); len(nodes) != 1 {
				t.Errorf("the cluster has a dead member: %v", nodes)
			}
		})
	}
	t.Run("after a start that failed nothing is left", func(t *testing.T) {
		disk := newDisk()
		p := launch(t, disk, servertest.Config(clustered(first), func(c *config.Config) { c.Addr = taken.Addr().String() }))
		if p.wait(t) == nil {
			t.Fatal("two have one address")
		}
		start(t, disk, clustered(first))
		waittest.Until(t, "it has joined", func() bool { return first.votersEverywhere(2) })
	})
}
