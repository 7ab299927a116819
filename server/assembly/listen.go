package assembly

import (
	"cmp"
	"fmt"
	"io/fs"
	"net"
	"strconv"

	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/host/certs"
)

// A node binds all its addresses while it is opened, before it contacts other nodes. Otherwise a node could join a cluster, find its
// client port in use, and leave a dead member behind. The listeners accept nothing until the node can serve; a client that connects
// earlier waits.

// clientAddrs are the addresses at which clients connect.
type clientAddrs struct {
	plain string // empty if clients must use TLS
	tls   string // empty without TLS
}

// first returns the main client address: the one without TLS, if there is one.
func (a *clientAddrs) first() string { return cmp.Or(a.plain, a.tls) }

// listenForClients binds the client addresses, and makes CONFIG GET show the addresses that were actually bound.
func listenForClients(front *resp.Server, live *config.Live, shown *certs.Clients) (addrs clientAddrs, err error) {
	c := live.Config()
	perm, _ := strconv.ParseUint(c.UnixSocketPerm, 8, 16) // the setting was already validated
	unix := ""
	for _, l := range []struct {
		resp.Listener
		taken *string
		port  string // the CONFIG GET setting that shows the bound port
	}{
		{resp.Listener{Addr: c.Addr}, &addrs.plain, "port"},
		{resp.Listener{Addr: c.TLSAddr, TLS: shown.Next}, &addrs.tls, "tls-port"},
		{resp.Listener{Network: "unix", Addr: c.UnixSocket, Perm: fs.FileMode(perm)}, &unix, ""},
	} {
		if l.Addr == "" {
			continue
		}
		addr, err := front.Listen(l.Listener)
		if err != nil {
			return addrs, err
		}
		*l.taken = addr.String()
		if host, port, err := net.SplitHostPort(*l.taken); err == nil && l.port != "" {
			live.SetFact("bind", host)
			live.SetFact(l.port, port)
		}
	}
	return addrs, nil
}

// tryAddrs returns an error if the node cannot bind its addresses. The first start calls it before it creates the data directory, so
// that a failed start does not leave a directory with a full-size log segment.
func tryAddrs(c *config.Config, o Outside) error {
	for _, addr := range []string{c.Addr, c.TLSAddr} {
		if addr == "" {
			continue
		}
		ln, err := resp.ListenTCP(o.Listen, addr)
		if err != nil {
			return fmt.Errorf("listen on %s: %w", addr, err)
		}
		if err := ln.Close(); err != nil {
			return err
		}
	}
	if c.SentinelAddr != "" {
		ln, err := listenForSentinel(o.Listen, c.SentinelAddr)
		if err != nil {
			return err
		}
		if err := ln.Close(); err != nil {
			return err
		}
	}
	return o.Web.tryAddr(c)
}
