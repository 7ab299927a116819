package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/xq"
)

// Server is a standalone server or a cluster. It is safe for concurrent use.
type Server struct {
	// Dial connects to an address, and logs in.
	Dial func(addr string) (*redisconn.Conn, error)
	// Wait is how long a command is retried during an outage. Zero means indefinitely.
	Wait         time.Duration
	WaitsAtStart bool
	// Database is selected on each connection, unless it is empty.
	Database string
	// Notify receives messages for the user.
	Notify func(text string)

	mu    sync.Mutex // guards the fields below
	addrs []string   // new connections use the first
	down  bool       // the outage was reported
}

// Connect opens the first session, to any of addrs. Unless WaitsAtStart is set, it tries each once.
func (sv *Server) Connect(ctx context.Context, addrs ...string) (s *Session, err error) {
	sv.addrs = slices.Clone(addrs)
	s = sv.Session()
	if sv.WaitsAtStart {
		return s, s.Retry(ctx, func(*redisconn.Duplex) error { return nil })
	}
	for range addrs {
		err = s.connect(ctx)
		if err == nil {
			return s, nil
		}
		sv.avoid(s.addr)
	}
	return nil, fmt.Errorf("connect to %s: %w", s.addr, err)
}

// Session returns a further session, which connects when it is used. The caller must close it.
func (sv *Server) Session() *Session { return &Session{Server: sv} }

func (sv *Server) current() string {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	return sv.addrs[0]
}

// avoid makes new connections use the next address, unless another session has already done that.
func (sv *Server) avoid(addr string) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	if sv.addrs[0] == addr {
		sv.addrs = append(sv.addrs[1:], addr)
	}
}

func (sv *Server) prefer(addr string) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	others := slices.DeleteFunc(sv.addrs, func(a string) bool { return a == addr })
	sv.addrs = slices.Insert(others, 0, addr)
}

// discover adds the other nodes of a cluster, if the user may list them. Through a tunnel or a proxy
// their addresses could lead to unrelated servers, so the node must know itself by addr.
func (sv *Server) discover(ctx context.Context, conn *redisconn.Conn, addr string) {
	nodes, _ := xq.On(ctx, conn).Nodes()
	var others []string
	for _, n := range nodes {
		switch {
		case n.Self && !sameAddr(ctx, n.ClientAddr, addr):
			return
		case !n.Self && n.ClientAddr != "" && n.State != "removed":
			others = append(others, n.ClientAddr)
		}
	}
	sv.mu.Lock()
	defer sv.mu.Unlock()
	for _, other := range others {
		if !slices.Contains(sv.addrs, other) {
			sv.addrs = append(sv.addrs, other)
		}
	}
}

func sameAddr(ctx context.Context, advertised, dialed string) bool {
	if advertised == dialed {
		return true
	}
	host, port, _ := net.SplitHostPort(dialed)
	ips, _ := net.DefaultResolver.LookupHost(ctx, host)
	return slices.ContainsFunc(ips, func(ip string) bool { return net.JoinHostPort(ip, port) == advertised })
}

// report notifies the user once of the start of an outage, and with a nil error of its end.
func (sv *Server) report(addr string, err error) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	switch {
	case err != nil && addr != sv.addrs[0]: // another session has already left that node
		return
	case err != nil && !sv.down:
		sv.Notify(fmt.Sprintf("%s is unavailable (%v); retrying.", addr, rootCause(err)))
	case err == nil && sv.down:
		sv.Notify("Connected to " + addr + ".")
	}
	sv.down = err != nil
}

// rootCause omits the addresses that package net adds to an error.
func rootCause(err error) error {
	if errors.Is(err, io.EOF) {
		return redisconn.ErrClosed
	}
	if network, ok := errors.AsType[*net.OpError](err); ok {
		return network.Err
	}
	return err
}
