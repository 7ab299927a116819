package server

import (
	"crypto/tls"
	"net"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/certtest"
)

// Clients reach a node by its address, by TLS and from within its process. An entry that one of
// them adds wakes the others, CLIENT LIST shows all of them, and a stop ends all their connections.
func TestClientsOfAllKindsMeet(t *testing.T) {
	ca := certtest.New(t)
	ca.Sign("node", nil)
	p := start(t, newDisk(), secured(ca))

	browser := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 7), Port: 50123}
	clients := map[string]*client{"plain": dial(t, p)}
	connect := func(name string, nc net.Conn, err error) {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { nc.Close() })
		clients[name] = newClient(nc)
	}
	nc, err := tls.Dial("tcp", p.addrs.tls, ca.Config(""))
	connect("TLS", nc, err)
	inside, err := p.front.Dial(t.Context(), browser, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8379})
	connect("inside", inside, err)

	for name, writer := range clients {
		for other, c := range clients {
			if other != name {
				if err := c.send("XREAD BLOCK 0 STREAMS s $"); err != nil {
					t.Fatal(err)
				}
			}
		}
		p.blocked(t, len(clients)-1)
		writer.must(t, "XADD s * from "+strings.ToLower(name))
		for other, c := range clients {
			if other != name {
				if got, err := c.receive(); err != nil || got == nil {
					t.Errorf("%s hears nothing of %s: %v", other, name, err)
				}
			}
		}
		if list := writer.must(t, "CLIENT LIST").(string); strings.Count(list, "\n") != len(clients) || !strings.Contains(list, "addr="+browser.String()) {
			t.Errorf("%s sees\n%s", name, list)
		}
	}
	if err := p.stop(t); err != nil {
		t.Error(err)
	}
	for name, c := range clients {
		if got, err := c.receive(); err == nil {
			t.Errorf("%s got %v from a node that has ended", name, got)
		}
	}
}
