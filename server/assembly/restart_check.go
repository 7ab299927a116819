package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/internal/redact"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/host/certs"
)

// previewWithin is how long the binary on disk may take to check the settings.
const previewWithin = 10 * time.Second

// startObstacle returns why the node would not start with the binary and the files that are now on
// disk, or "" if no reason is known.
func (n *Node) startObstacle() string {
	if n.preview == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), previewWithin)
	defer cancel()
	next, err := n.preview(ctx)
	if err == nil {
		err = n.checkDowngrade(next.Version)
	}
	if c := next.Config; err == nil && c != nil {
		_, users := n.configuredUsers(c)
		silent := slog.New(slog.DiscardHandler)
		err = cmp.Or(checkKeys(c), certs.New(silent).Load(c), n.checkMembership(ctx, c), users, n.tryNewAddrs(c), tryNewSocket(c))
	}
	if err == nil {
		return ""
	}
	return redact.Text(strings.Join(strings.Fields(err.Error()), " "))
}

// checkDowngrade returns an error if a version is too old for the data directory.
func (n *Node) checkDowngrade(version string) error {
	_, highest := n.partitions.Levels()
	for level := uint32(1); level < highest; level++ {
		series := strings.TrimSuffix(feature.VersionOf(level), "0")
		if strings.HasPrefix(version, series) {
			return fmt.Errorf("the binary on disk is version %s, but feature level %d requires %s", version, highest, feature.VersionOf(highest))
		}
	}
	return nil
}

func (n *Node) checkMembership(ctx context.Context, c *config.Config) error {
	if c.Clustered() {
		secure, err := certs.ForNode(c, c.ClusterAddr)
		if err != nil || n.membership == nil || c.Dir != n.live.Config().Dir {
			return err
		}
		return n.membership.Cluster.TryCredentials(ctx, c.ClusterSecret, secure)
	}
	if n.membership != nil && c.Dir == n.live.Config().Dir {
		return errors.New("the node is a member of a cluster: cluster-addr must be set")
	}
	return nil
}

// tryNewAddrs returns an error if an address in c cannot be bound. For a port that this node uses
// now, it tests only the host.
func (n *Node) tryNewAddrs(c *config.Config) error {
	now := n.live.Config()
	own := []string{n.addrs.plain, n.addrs.tls, n.http.addr(), now.SentinelAddr, now.ClusterAddr}
	for _, addr := range []string{c.Addr, c.TLSAddr, c.HTTPAddr, c.SentinelAddr, c.ClusterAddr} {
		host, port, err := net.SplitHostPort(addr)
		if err != nil { // unset, or "auto"
			continue
		}
		if slices.ContainsFunc(own, func(used string) bool { return strings.HasSuffix(used, ":"+port) }) {
			port = "0"
		}
		ln, err := resp.ListenTCP(n.outside.Listen, net.JoinHostPort(host, port))
		if errors.Is(err, syscall.EADDRINUSE) {
			err = syscall.EADDRINUSE // without the advice for addr
		}
		if err != nil {
			return fmt.Errorf("listen on %s: %w", addr, err)
		}
		_ = ln.Close() // it has no connections
	}
	return nil
}

// tryNewSocket returns an error if the Unix socket cannot be created. Startup replaces an unused one.
func tryNewSocket(c *config.Config) error {
	if info, err := os.Lstat(c.UnixSocket); c.UnixSocket == "" || err == nil && info.Mode()&os.ModeSocket != 0 {
		return nil
	}
	ln, err := net.Listen("unix", c.UnixSocket)
	if err != nil {
		return fmt.Errorf("unixsocket: %w", err)
	}
	return ln.Close()
}
