package mesh

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
)

const (
	handshakeTime = 5 * time.Second
	// maxHandshakes bounds concurrent inbound handshakes, because anyone can start one without authentication.
	maxHandshakes = 128
	defaultQueue  = 64 << 20
)

var (
	// ErrNoSecret is returned by Run, and by all methods that dial, if Options have neither a secret nor TLS and NoAuthentication is
	// not set.
	ErrNoSecret = errors.New("no cluster secret and no TLS between nodes: refusing to run without authentication")
	// ErrEnded is returned by all methods that dial, after Run has returned.
	ErrEnded = errors.New("cluster transport is shut down")
	// ErrUnknownNode is returned when Resolve has no address for a node.
	ErrUnknownNode = errors.New("node address is unknown")
)

// Kind is the type of a message or call. Each kind's constant is defined by the package that uses it.
type Kind uint8

// Options configure a Mesh. Self, Listener and Resolve are required.
type Options struct {
	// Self returns the identity of this node. Its Cluster may be empty until the node has joined one.
	Self func() Identity
	// Secret is shared by all nodes of the cluster and never crosses the wire.
	Secret string
	// AlternateSecret, unless empty, is also accepted from nodes that dial this one. It allows a rolling change of Secret.
	AlternateSecret string
	// TLS enables mutual TLS on all connections. If only one of ClientCAs and RootCAs is set, it is used for both. TLS can be used
	// with or without Secret.
	TLS *tls.Config
	// NoAuthentication allows the mesh to run with neither Secret nor TLS.
	NoAuthentication bool

	Listener net.Listener
	// Dial connects to an address. The default is TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Resolve returns the address of a node's listener.
	Resolve func(node uint64) (addr string, ok bool)
	// Admit returns an error to reject an authenticated peer. A peer whose Cluster is empty has not joined yet, and can only make
	// calls. A nil Admit admits all peers.
	Admit func(peer Identity) error
	// Copied is called when a peer rejects this process permanently, because another process runs as the same node or was started
	// after this one. It is then unsafe for this process to continue. Copied may be called more than once, and blocks only the
	// connection to that peer.
	Copied func(reason *RefusedError)
	// QueueBytes bounds the send queue of each peer. The default is 64 MiB.
	QueueBytes int
	Logger     *slog.Logger

	version uint16 // the newest supported protocol version; only tests set it
}

// Mesh manages a node's connections to the other nodes. Handle, HandleCall and Watch must be called before Run. All other methods can
// be called at any time, from any goroutine.
type Mesh struct {
	options  Options
	logger   *slog.Logger
	logLimit limiter
	fence    fence
	// instance distinguishes this process from all others, including one that runs on a copy of its data directory.
	instance uint64

	messages [256]func(from Identity, body []byte)
	handlers [256]func(ctx context.Context, from Identity, body []byte) ([]byte, error)
	watchers []func(peer uint64, up bool)

	pieces     pieces
	conns      registry
	running    sync.WaitGroup // every goroutine that Run must wait for
	handshakes chan struct{}  // semaphore for inbound handshakes

	links     atomic.Pointer[map[uint64]*link] // copy-on-write, replaced under mu
	inbound   sync.Map                         // by node, the *connection of its link to this node
	lanes     sync.Map                         // the open *lane of each laneKey
	laneDials singleflight.Group

	mu           sync.Mutex      // guards the fields below
	ctx          context.Context // Run's context, nil before Run; links and callers that are added later run under it
	ended        bool
	closingLinks map[uint64]chan struct{} // by node, closed when the link to a former peer has ended
	callers      map[uint64]*caller
	transports   map[uint32]*transport
}

// New returns a mesh. It starts no goroutines before Run, but can already dial.
func New(o Options) *Mesh {
	if o.QueueBytes <= 0 {
		o.QueueBytes = defaultQueue
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Dial == nil {
		o.Dial = dialTCP
	}
	if o.version == 0 {
		o.version = protocol
	}
	if o.Admit == nil {
		o.Admit = func(Identity) error { return nil }
	}
	m := &Mesh{
		options:      o,
		logger:       o.Logger,
		handshakes:   make(chan struct{}, maxHandshakes),
		closingLinks: map[uint64]chan struct{}{},
		callers:      map[uint64]*caller{},
		transports:   map[uint32]*transport{},
	}
	var instance [8]byte
	rand.Read(instance[:]) // never fails, by its documentation
	m.instance = binary.LittleEndian.Uint64(instance[:])
	m.links.Store(&map[uint64]*link{})
	m.HandleCall(kindPiece, m.receivePiece)
	m.HandleCall(kindTimeoutNow, m.receiveTimeoutNow)
	return m
}

// Handle sets the handler for messages of a kind. It is called for each peer's messages in order, one at a time. It must not block for
// long, because it delays that peer's later messages. body is valid only during the call.
func (m *Mesh) Handle(kind Kind, fn func(from Identity, body []byte)) { m.messages[kind] = fn }

// HandleCall sets the handler for calls of a kind. Calls run concurrently. The context is cancelled when the caller times out or
// disconnects. The handler may retain body.
func (m *Mesh) HandleCall(kind Kind, fn func(ctx context.Context, from Identity, body []byte) ([]byte, error)) {
	m.handlers[kind] = fn
}

// Watch adds a function that is called when the link to a peer comes up (messages can be sent from then on) or goes down (queued
// messages are lost). For each peer the calls alternate between up and down, and never overlap. The function must not block.
func (m *Mesh) Watch(fn func(peer uint64, up bool)) { m.watchers = append(m.watchers, fn) }

// Run accepts connections and maintains the links until ctx is done. When it returns, every connection is closed and no goroutine
// remains. Run can be called only once.
func (m *Mesh) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := m.usable(); err != nil {
		return err
	}
	m.mu.Lock()
	m.ctx = ctx
	for _, l := range *m.links.Load() {
		m.startLocked(l)
	}
	m.mu.Unlock()

	free := make(chan struct{})
	context.AfterFunc(ctx, func() {
		defer close(free)
		_ = m.options.Listener.Close()
	})
	err := m.accept(ctx)
	cancel()
	<-free // accept may return before Close does, and the caller may listen on the same address again
	m.end()
	return err
}

// Disconnect closes every connection of a node. The node may reconnect. To keep it out, Admit must already reject it when Disconnect
// is called.
func (m *Mesh) Disconnect(node uint64) {
	m.conns.closeAll(func(h *trackedConn) bool { return h.purpose != 0 && h.peer.Node == node })
}

// usable returns an error if Options do not allow connections.
func (m *Mesh) usable() error {
	if o := m.options; o.Secret == "" && o.TLS == nil && !o.NoAuthentication {
		return ErrNoSecret
	}
	return nil
}

// end closes all connections and waits for all goroutines to exit.
func (m *Mesh) end() {
	m.mu.Lock()
	m.ended = true
	var open []*transport
	for _, t := range m.transports {
		open = append(open, t)
	}
	m.mu.Unlock()
	m.conns.end()
	for _, t := range open {
		_ = t.Close()
	}
	m.running.Wait()
}

// run starts a goroutine that Run waits for. It returns false if the mesh has ended.
func (m *Mesh) run(fn func()) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ended {
		return false
	}
	m.running.Go(fn)
	return true
}

// self returns the identity of this process.
func (m *Mesh) self() Identity {
	id := m.options.Self()
	id.Instance = m.instance
	return id
}

// background returns Run's context, or context.Background before Run.
func (m *Mesh) background() context.Context {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx == nil {
		return context.Background()
	}
	return m.ctx
}

func (m *Mesh) party() party {
	return party{self: m.self(), secret: []byte(m.options.Secret), alternate: []byte(m.options.AlternateSecret), version: m.options.version}
}

// logRefusal logs a rejected handshake or a version mismatch. Repeats within a minute are logged only at debug level.
func (m *Mesh) logRefusal(err error, peer uint64, addr string) {
	var r *RefusedError
	var v *VersionError
	if errors.As(err, &v) {
		r = &RefusedError{Reason: v.Error()}
	} else if !errors.As(err, &r) {
		return
	}
	level := slog.LevelWarn
	if r.NotNow || !m.logLimit.allow(r.Error()) {
		level = slog.LevelDebug
	}
	m.logger.Log(context.Background(), level, "connection between nodes rejected",
		"code", "cluster-connection-rejected", "node", fmt.Sprintf("%016x", peer), "addr", addr, "reason", r.Reason, "by_peer", r.ByPeer)
}
