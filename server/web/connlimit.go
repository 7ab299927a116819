package web

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"sync"

	"github.com/millrace-io/millrace/server/web/loopback"
)

// spareConns is the number of connections allowed beyond http-maxclients, so that health checks can always connect.
const spareConns = 16

// connLimit limits the connections of a listener, to preserve file descriptors for clients of the Redis port. An authorized client
// keeps its connection. Any other connection may be evicted for a new one: the oldest from the address that has the most. Idle
// connections and half-sent requests therefore cannot lock other clients out.
type connLimit struct {
	maxClients func() int

	mu      sync.Mutex
	all     map[string]*limitedConn // keyed by remote address
	clients int
	number  uint64 // sequence number of the latest connection
}

// limitedConn is a connection that counts toward a connLimit until it is closed.
type limitedConn struct {
	net.Conn
	limit    *connLimit
	host     string
	number   uint64
	isClient bool
}

func newConnLimit(maxClients func() int) *connLimit {
	return &connLimit{maxClients: maxClients, all: make(map[string]*limitedConn)}
}

// Admit marks the connection from an address as belonging to an authorized client. It returns an error if there are too many clients.
func (c *connLimit) Admit(from net.Addr) error {
	limit := c.maxClients()
	c.mu.Lock()
	defer c.mu.Unlock()
	lc := c.all[from.String()]
	switch {
	case lc == nil || lc.isClient: // nil if already closed
	case c.clients >= limit:
		return loopback.Refuse(http.StatusServiceUnavailable, fmt.Sprintf("client limit reached (%d): see http-maxclients", limit))
	default:
		lc.isClient = true
		c.clients++
	}
	return nil
}

// add registers a new connection. It also returns the evicted connection, which the caller must close, or nil.
func (c *connLimit) add(nc net.Conn) (*limitedConn, net.Conn) {
	from := nc.RemoteAddr().String()
	host, _, _ := net.SplitHostPort(from)
	limit := c.maxClients()
	c.mu.Lock()
	defer c.mu.Unlock()
	var evicted net.Conn
	if len(c.all) >= limit+spareConns {
		if old := c.oldestLocked(); old != nil {
			c.removeLocked(old)
			evicted = old.Conn
		}
	}
	c.number++
	lc := &limitedConn{Conn: nc, limit: c, host: host, number: c.number}
	c.all[from] = lc
	return lc, evicted
}

// oldestLocked picks the connection to evict: among those not yet authorized, the oldest from the address that has the most.
func (c *connLimit) oldestLocked() *limitedConn {
	unadmitted := make(map[string]int)
	for _, lc := range c.all {
		if !lc.isClient {
			unadmitted[lc.host]++
		}
	}
	var oldest *limitedConn
	for _, lc := range c.all {
		if !lc.isClient && (oldest == nil || cmp.Or(cmp.Compare(unadmitted[oldest.host], unadmitted[lc.host]), cmp.Compare(lc.number, oldest.number)) < 0) {
			oldest = lc
		}
	}
	return oldest
}

func (c *connLimit) removeLocked(lc *limitedConn) {
	if from := lc.RemoteAddr().String(); c.all[from] == lc {
		delete(c.all, from)
		if lc.isClient {
			c.clients--
		}
	}
}

// Close implements net.Conn.
func (lc *limitedConn) Close() error {
	lc.limit.mu.Lock()
	lc.limit.removeLocked(lc)
	lc.limit.mu.Unlock()
	return lc.Conn.Close()
}

// CloseWrite implements the optional half-close that net/http uses.
func (lc *limitedConn) CloseWrite() error { return closeWrite(lc.Conn) }

// closeWrite half-closes c to signal the end of the response. Otherwise, when net/http rejects a request that it has not read, the
// client would get an error instead of the end of the response.
func closeWrite(c net.Conn) error {
	if c, ok := c.(interface{ CloseWrite() error }); ok {
		return c.CloseWrite()
	}
	return nil
}

// limitedListener is a listener whose connections count toward a connLimit.
type limitedListener struct {
	net.Listener
	*connLimit
}

// Accept implements net.Listener.
func (l limitedListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	lc, evicted := l.add(nc)
	if evicted != nil {
		_ = evicted.Close() // no authorized client uses it
	}
	return lc, nil
}
