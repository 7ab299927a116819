//go:build !nohttp

package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web"
	"github.com/millrace-io/millrace/server/web/api"
)

// httpServer is the node's HTTP server. It is nil if the node does not listen for HTTP.
type httpServer struct {
	webServer
	listener net.Listener
	logger   *slog.Logger
}

// webServer is a *web.Server. As a field of Node, that type would make each package that uses a
// Node compile go-redis' generic types again, which takes 2 s.
type webServer interface {
	Run(ctx context.Context, ln net.Listener, secure func() *tls.Config) error
	EndStreams(ctx context.Context)
}

// listenForHTTP binds the address for the console, metrics and health checks. first is the main client address.
func listenForHTTP(c *config.Config, first string, n *Node, logger *slog.Logger) (*httpServer, error) {
	addr, chosen := c.HTTPAddress(first)
	if addr == "" {
		return nil, nil
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil && chosen {
		return nil, noHTTP(err)
	}
	if err != nil {
		logger.Warn("cannot listen for HTTP, so the console, metrics and health checks are unavailable: set http-addr",
			"code", "http-listen-failed", "addr", addr, "err", err)
		return nil, nil
	}
	return &httpServer{web.New(webNode{n}, logger), ln, logger}, nil
}

func noHTTP(err error) error {
	return fmt.Errorf("listen for HTTP: %w: stop the process that is using the address, or choose another with --http-addr", err)
}

// tryHTTP returns an error if an explicitly configured HTTP address cannot be bound.
func tryHTTP(c *config.Config) error {
	addr, chosen := c.HTTPAddress(c.FirstAddr())
	if !chosen {
		return nil
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return noHTTP(err)
	}
	return ln.Close()
}

// serveWaiting answers health checks while the node searches for its cluster, until stop is called.
func serveWaiting(ctx context.Context, c *config.Config, secure func() *tls.Config) (stop func()) {
	addr, _ := c.HTTPAddress(c.FirstAddr())
	if addr == "" || c.Join == "" {
		return func() {}
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return func() {} // listenForHTTP reports the error
	}
	ctx, cancel := context.WithCancel(ctx)
	var serving sync.WaitGroup
	serving.Go(func() { web.ServeWaiting(ctx, ln, secure) })
	return func() {
		cancel()
		serving.Wait()
	}
}

// addr returns the listening address, or "" if there is none.
func (h *httpServer) addr() string {
	if h == nil {
		return ""
	}
	return h.listener.Addr().String()
}

// run serves HTTP in a goroutine of wg. It is called at the beginning of startup, so that health checks also work during log replay,
// and the address is logged before the node reports that it is ready. secure returns the client TLS configuration, and is nil without
// TLS.
func (h *httpServer) run(ctx context.Context, wg *sync.WaitGroup, secure func() *tls.Config) {
	if h == nil {
		return
	}
	h.logger.Info("serving the console, API, metrics and health checks over HTTP", "addr", h.addr())
	wg.Go(func() {
		if err := h.Run(ctx, h.listener, secure); err != nil {
			h.logger.Error("HTTP server failed", "code", "http-server-failed", "err", err)
		}
	})
}

// endStreams ends long-running requests, so that a consumer's entries go to other consumers before the node stops.
func (h *httpServer) endStreams(ctx context.Context) {
	if h == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	h.EndStreams(ctx)
}

// close closes the listener of a node that did not run.
func (h *httpServer) close() {
	if h != nil {
		_ = h.listener.Close()
	}
}

// webNode implements web.Node.
type webNode struct{ n *Node }

func (w webNode) Serves() bool { return w.n.life.serves() }

func (w webNode) Stats(of stats.Kinds) *stats.Node { return w.n.collector.Stats(of) }

func (w webNode) WantsCertificate() bool {
	return w.n.live.Config().TLSAuthClients == config.TLSAuthYes
}

func (w webNode) UserChanges() uint64 { return w.n.users.Changes() }

func (w webNode) CheckLogin(ctx context.Context, from, to net.Addr, user, password string) error {
	return control.CheckLogin(ctx, node(w), commands.ClientInfo{Addr: from.String(), LocalAddr: to.String()}, user, password)
}

// user returns the user for a login name, a client certificate, or neither. It returns nil if there is no such user.
func (w webNode) user(login, certified string) *commands.User {
	if named := w.n.users.Certified(certified); login == "" && named != nil && w.n.live.Config().TLSAuthClientsUser == config.TLSUserCN {
		return named
	}
	return w.n.users.Named(cmp.Or(login, "default"))
}

func (w webNode) MayRead(user, certified string) func(string) bool {
	u := w.user(user, certified)
	return func(key string) bool { return u != nil && u.MayRead(key) }
}

func (w webNode) May(user, certified string, command [][]byte) bool {
	u := w.user(user, certified)
	c, err := w.n.outside.Table.Find(command)
	if u == nil || err != nil || w.n.role.Get().Role != meta.Leads && needsPrimary(c) {
		return false
	}
	return u.Refuses(c, command, &commands.Keys{}, node(w), 0) == nil
}

// needsPrimary reports whether a command runs only on a primary cluster. A standby or a replaced primary rejects it.
func needsPrimary(c *commands.Command) bool {
	return c.Class == commands.Log || slices.Contains([]string{"acl|setuser", "acl|deluser", "acl|load"}, c.FullName())
}

func (w webNode) Dial(ctx context.Context, from, to net.Addr) (net.Conn, error) {
	return w.n.front.Dial(ctx, from, to)
}

func (w webNode) IsHost(name string) bool { return w.n.live.Config().IsHTTPHost(name) }

func (w webNode) IsOrigin(origin string) bool { return w.n.live.Config().IsHTTPOrigin(origin) }

func (w webNode) MaxClients() int { return w.n.live.Config().HTTPMaxClients }

func (w webNode) MaxRequestSize() int {
	c := w.n.live.Config()
	return int(min(c.ProtoMaxBulkLen, c.ClientQueryBufferLimit))
}

func (w webNode) Reserve(bytes int) bool {
	return w.n.memory.reserve(bytes)
}

func (w webNode) Free(bytes int) { w.n.memory.free(bytes) }

func (w webNode) CallRate() int { return w.n.live.Config().HTTPRate }

func (w webNode) Tokens() api.TokenSettings {
	c := w.n.live.Config()
	if c.HTTPTokenKey == "" {
		return api.TokenSettings{}
	}
	return api.TokenSettings{Keys: [2]string{c.HTTPTokenKey, c.HTTPTokenKeyAlternate}, User: c.HTTPTokenUser}
}

func (w webNode) MayReadAs(user, key string) bool {
	u := w.n.users.Certified(user)
	return u != nil && u.MayRead(key)
}

// Track implements api.Node: it calls changed once for each key that changes after it was passed to remember. It uses the
// invalidations of client-side caching.
func (w webNode) Track(changed func(key string)) (remember func(key string), stop func()) {
	table, t := w.n.front.Tracked(), tracking.NewTracker(invalidateFunc(changed))
	table.Start(t, tracking.Options{})
	remember = func(key string) {
		if table.Remember(t, [][]byte{[]byte(key)}) {
			w.n.front.Flush()
		}
	}
	return remember, func() { table.Stop(t) }
}

// invalidateFunc is called with each key that has changed, or with "" if any key may have.
type invalidateFunc func(key string)

// Invalidate implements tracking.Receiver.
func (f invalidateFunc) Invalidate(i *tracking.Invalidation) {
	if i.Keys == nil {
		f("")
	}
	for _, key := range i.Keys {
		f(key)
	}
}

func (w webNode) Writes() overview.Writes { return w.n.collector.Health.Writes() }
func (w webNode) Faults() overview.Faults { return w.n.collector.Faults() }
