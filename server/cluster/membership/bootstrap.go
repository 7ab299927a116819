package membership

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/host/certs"
	"github.com/millrace-io/millrace/server/host/supervisor"
	"github.com/millrace-io/millrace/server/partitions/disk"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/vfs"
)

// BootstrapOptions holds the dependencies of a Bootstrap.
type BootstrapOptions struct {
	Config *config.Config
	FS     vfs.FS
	Listen func(addr string) (net.Listener, error) // if nil, TCP is used
	Dial   func(ctx context.Context, addr string) (net.Conn, error)
	Logger *slog.Logger

	Intercept replication.Interceptor // may be nil
}

// Bootstrap holds the node's cluster listener and TLS configuration, and discovers the cluster to join.
type Bootstrap struct {
	Listener net.Listener // nil on a standalone node
	TLS      *tls.Config  // nil for plain TCP
	Founds   bool         // this node bootstraps the cluster, because no node in the join setting has one
	Founders int          // the number of nodes in the join setting, if Founds is set

	o BootstrapOptions
}

// NewBootstrap listens on the cluster address and loads the certificates, if the node is configured for a cluster.
func NewBootstrap(o BootstrapOptions) (*Bootstrap, error) {
	e := &Bootstrap{o: o}
	if !o.Config.Clustered() {
		return e, nil
	}
	if err := e.listen(); err != nil {
		return nil, err
	}
	secure, err := certs.ForNode(o.Config, e.Listener.Addr().String())
	if err != nil {
		e.Close()
		return nil, err
	}
	e.TLS = secure
	return e, nil
}

func (b *Bootstrap) listen() (err error) {
	listen := b.o.Listen
	if listen == nil {
		listen = func(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }
	}
	addr := b.o.Config.ClusterAddr
	b.Listener, err = listen(addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("listen for other nodes on %s: %w: stop the process that is using the address, or choose another with --cluster-addr",
			addr, syscall.EADDRINUSE)
	}
	if err != nil {
		return fmt.Errorf("listen for other nodes on %s: %w", addr, err)
	}
	return nil
}

// Close closes the listener. The cluster also closes it, but only if it has run.
func (b *Bootstrap) Close() {
	if b.Listener != nil {
		_ = b.Listener.Close()
	}
}

// Identity returns the options that give an empty data directory its IDs and its number of partitions. A joining node gets them from
// the cluster, before it writes anything to the directory.
//
// A node whose own address is first in the join setting may have to bootstrap the cluster. Such a node searches for a cluster whenever
// its directory records none, even if the directory is not empty: an earlier start may have been interrupted, or the directory has the
// data of a standalone node.
func (b *Bootstrap) Identity(ctx context.Context, now time.Time) (storage.Options, error) {
	c, fs := b.o.Config, b.o.FS
	o := storage.Options{Now: now, Partitions: c.Partitions, Identity: func() (string, string, error) {
		if err := cluster.RemovePeers(fs, c.Dir); err != nil {
			return "", "", err
		}
		return storage.NewIdentity()
	}}
	fresh := disk.Lacks(fs, c.Dir, "node.json")
	mustJoin := fresh && c.RequireData
	if mustJoin && c.Join == "" {
		return o, noData(c.Dir)
	}
	if c.Join == "" || !fresh && !(c.MayFound(b.Listener.Addr().String()) && disk.Lacks(fs, c.Dir, cluster.PeersFile)) {
		return o, nil
	}
	self := mesh.Identity{Node: rand.Uint64(), Addr: c.ClusterAddress(b.Listener.Addr().String())}
	link := mesh.Options{
		Self: func() mesh.Identity { return self }, Secret: c.ClusterSecret, AlternateSecret: c.ClusterSecretAlternate,
		TLS: b.TLS, NoAuthentication: c.ClusterSecret == "" && b.TLS == nil, Dial: b.o.Dial, Logger: b.o.Logger,
	}
	found, err := b.find(ctx, link)
	if err != nil {
		return o, fmt.Errorf("join a cluster: %w", err)
	}
	if mustJoin && found == nil {
		return o, noData(c.Dir)
	}
	b.Founds = found == nil
	if b.Founds {
		b.o.Logger.Info("no node listed in join belongs to a cluster; creating a new cluster", "join", c.Join)
	}
	if b.Founds || !fresh {
		return o, nil
	}
	o.Rules020, err = found.UsesRules020()
	if err != nil {
		return o, fmt.Errorf("join a cluster: %w", err)
	}
	o.Partitions = int(found.Partitions)
	o.Identity = func() (string, string, error) {
		// Save the peers before the identity, so that the directory is never mistaken for that of a node that bootstraps its own
		// cluster.
		if err := cluster.SavePeers(fs, c.Dir, found); err != nil {
			return "", "", err
		}
		return fmt.Sprintf("%016x", self.Node), found.Cluster, nil
	}
	return o, nil
}

func noData(dir string) error {
	return fmt.Errorf("data directory %s is empty, and there is no cluster to join: check that the volume is mounted and "+
		"that any restore has succeeded, or set require-data to no to start without data", dir)
}

// find returns the cluster to join, or nil if this node must bootstrap it. The join setting lists nodes of the cluster, or makes this
// node wait to be added.
func (b *Bootstrap) find(ctx context.Context, o mesh.Options) (found *cluster.Peers, err error) {
	c := b.o.Config
	defer supervisor.Seeking(b.o.Logger)()
	switch {
	case c.WaitsToJoin():
		o.Listener = b.Listener
		b.o.Logger.Info("waiting to be added to a cluster", "addr", b.Listener.Addr().String())
		found, err = (&cluster.Recruit{Mesh: o}).Wait(ctx)
	case slices.Contains(c.JoinAddrs(), o.Self().Addr):
		o.Listener = b.Listener
		seeker := cluster.Seeker{Addrs: c.JoinAddrs(), Mesh: o}
		found, err = seeker.Find(ctx)
		b.Founders = seeker.Founders
	default:
		return (&cluster.Seeker{Addrs: c.JoinAddrs(), Mesh: o}).Find(ctx)
	}
	if err != nil {
		return nil, err
	}
	return found, b.listen() // listen again, because Wait and Find close the listener
}
