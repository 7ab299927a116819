package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// TryCredentials returns an error if a running member rejects a node with this secret and TLS configuration.
func (c *Cluster) TryCredentials(ctx context.Context, secret string, secure *tls.Config) error {
	if secret == c.o.Secret && secure == nil && c.o.TLS == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	self := mesh.Identity{Node: rand.Uint64(), Addr: c.o.Addr} // the node's own ID would look like a copy of it
	peers := rpc.New(self, mesh.New(mesh.Options{
		Self: func() mesh.Identity { return self }, Secret: secret, TLS: secure, NoAuthentication: secret == "" && secure == nil, Dial: c.o.Dial,
	}))
	return cmp.Or(syncx.Map(peersOf(c.Meta.State()).Nodes, func(n meta.Node) error {
		if n.ID == c.o.Node || !slices.Contains(c.Links.UpNodes(), n.ID) {
			return nil
		}
		_, _, err := hello.CallAddr(ctx, peers, n.Addr, rpc.None{})
		if refused, ok := errors.AsType[*mesh.RefusedError](err); ok && !refused.NotNow {
			return fmt.Errorf("node %s rejects the new cluster-secret or certificate: %w", n.Addr, err)
		}
		return nil
	})...)
}
