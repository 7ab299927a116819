package api

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/web/loopback"
	"github.com/millrace-io/millrace/server/xq"
)

// Node is the interface that the API needs from the node.
type Node interface {
	loopback.Node
	// Writes reports whether the node accepts writes.
	Writes() overview.Writes
	// IsOrigin reports whether web pages from origin may use the API.
	IsOrigin(origin string) bool
	// MaxRequestSize returns the maximum size of a request in bytes.
	MaxRequestSize() int
	// Reserve counts request bytes toward maxmemory. If they do not fit, it returns false and reserves nothing.
	Reserve(bytes int) bool
	// Free releases reserved bytes.
	Free(bytes int)
	// CallRate returns the maximum number of calls per second for each user and address; 0 means no limit.
	CallRate() int
	// Tokens returns the current keys of read tokens, which are disabled if there are none, and the ACL user that runs their commands.
	Tokens() (keys [2]string, user string)
	// MayReadAs reports whether a user exists, is enabled and may read a key.
	MayReadAs(user, key string) bool
	// Track starts tracking keys. After each remember(key), it calls changed once, on the next change to that key. changed("") means
	// that any key may have changed. changed must neither block nor call remember.
	Track(changed func(key string)) (remember func(key string), stop func())
}

// API serves the calls of all services.
type API struct {
	node    Node
	admit   func(from net.Addr) error
	logger  *slog.Logger
	pool    pool
	changes changes
	rates   rates
	plain   plainStreams
	server  *grpc.Server

	tokenFollows tokenFollows
	watches      chan struct{} // an element for each connected watch; while it is full, further calls poll. Never closed

	streams sync.RWMutex    // read-locked by each streaming call
	serving context.Context // canceled by stop, which ends the streaming calls
	stop    context.CancelFunc
}

// New returns the API of a node, which serves calls while Run is running. admit is called with the client's address for each call, and
// rejects the call by returning an error.
func New(node Node, admit func(from net.Addr) error, logger *slog.Logger) *API {
	a := &API{node: node, admit: admit, logger: logger, pool: pool{node: node, callers: map[callerKey]*caller{}}, changes: changes{node: node, waiting: map[string]map[*waiter]struct{}{}}}
	a.tokenFollows.node = node
	a.watches = make(chan struct{}, maxWatches)
	a.serving, a.stop = context.WithCancel(context.Background())
	a.server = grpc.NewServer(
		grpc.MaxConcurrentStreams(maxStreams), grpc.NumStreamWorkers(workers),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: minPingInterval, PermitWithoutStream: true}),
	)
	reg := registrar{a.server, a}
	for _, s := range a.services() {
		reg.RegisterService(s.ServiceDesc, s.methods)
	}
	grpc_health_v1.RegisterHealthServer(reg, &health{node: node})
	reflection.Register(reg)
	return a
}

// service is a service descriptor with its implementation.
type service struct {
	*grpc.ServiceDesc
	methods any
}

// services returns the services, keyed by Route.Service.
func (a *API) services() map[string]service {
	return map[string]service{
		"Streams":   {&millracev1.Streams_ServiceDesc, &streams{API: a}},
		"Groups":    {&millracev1.Groups_ServiceDesc, &groups{API: a}},
		"Jobs":      {&millracev1.Jobs_ServiceDesc, &jobs{API: a}},
		"Workflows": {&millracev1.Workflows_ServiceDesc, &workflows{API: a}},
		"Messages":  {&millracev1.Messages_ServiceDesc, &messages{API: a}},
		"Nodes":     {&millracev1.Nodes_ServiceDesc, &nodes{API: a}},
	}
}

// Run serves gRPC connections from ln and maintains the pool of connections to the node, until ctx is done.
func (a *API) Run(ctx context.Context, ln net.Listener) error {
	defer a.stop()
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { a.pool.run(ctx) })
	defer context.AfterFunc(ctx, a.endCalls)()
	err := a.server.Serve(ln)
	a.endCalls() // the listener may be closed before the AfterFunc runs
	return err
}

// endCalls waits for in-flight calls, but at most for shutdownTimeout, since streams never end by themselves.
func (a *API) endCalls() {
	over := time.AfterFunc(shutdownTimeout, a.server.Stop)
	defer over.Stop()
	a.server.GracefulStop()
}

// do runs a command as the caller.
func (a *API) do(ctx context.Context, name string, args ...any) *redis.Cmd {
	cmd := redis.NewCmd(ctx, slices.Concat([]any{name}, args)...)
	if err := a.process(ctx, cmd); err != nil {
		return redis.NewCmdResult(nil, err)
	}
	return cmd
}

// xq returns the typed client, which runs commands as the caller.
func (a *API) xq(ctx context.Context) xq.Client {
	return xq.Client{Do: func(args ...any) *redis.Cmd { return a.do(ctx, args[0].(string), args[1:]...) }}
}

// process runs a command as the caller, on a shared connection. After an error, the connection may
// still be using cmd.
func (a *API) process(ctx context.Context, cmd redis.Cmder) error {
	for {
		v, err := a.currentClient(ctx)
		if err != nil {
			return err
		}
		p, err := a.pool.pipe(ctx, v, laneOf(cmd))
		if err != nil {
			return err
		}
		x, err := p.start(ctx, cmd)
		if err == nil {
			err = x.wait(ctx)
		}
		if !errors.Is(err, errClosed) { // on errClosed nothing was sent, so retry on another connection
			return err
		}
	}
}

const (
	// minPingInterval is how often a gRPC client may ping, even between calls. Many clients ping every ten seconds, and some pings
	// arrive slightly early.
	minPingInterval = 5 * time.Second
	// maxStreams is the maximum number of concurrent calls per connection.
	maxStreams = 100_000
	// workers is the number of goroutines kept for new calls. Reusing them avoids the cost of growing a new stack. If none is free, a
	// call gets a new goroutine.
	workers = 128
	// shutdownTimeout is how long in-flight calls may take once the node is shutting down.
	shutdownTimeout = time.Second
)
