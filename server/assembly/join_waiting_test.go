package assembly

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// waiting returns a setting that has a node wait at addr until it is told which cluster to join.
func waiting(addr string) func(*config.Config) {
	return func(c *config.Config) { c.ClusterAddr, c.Join = addr, "wait" }
}

func TestNodeThatWaitsIsAdded(t *testing.T) {
	t.Parallel()
	first := start(t, newDisk(), clustered(nil))
	c := dial(t, first)
	c.Must(t, "XADD k * f v")
	addr, disk := ports.Reserve(t), newDisk()
	launched := launch(t, disk, servertest.Config(clustered(nil), waiting(addr)))
	var reply any
	waittest.Until(t, "it waits and is added", func() bool { // the node may not listen yet
		reply = c.Do(t, "MILLRACE ADD "+addr)
		return reply == "OK"
	})
	<-launched.Ready
	waittest.Until(t, "both are voters", func() bool { return first.votersEverywhere(2) })
	if n := dial(t, launched).Must(t, "XLEN k"); n != int64(1) {
		t.Errorf("%v entries", n)
	}
	reply = c.Do(t, "MILLRACE ADD "+addr)
	if !strings.Contains(fmt.Sprint(reply), "already belongs to cluster "+first.disk.DataDir.Node().ClusterID) {
		t.Errorf("added again: %v", reply)
	}
	launched.stop(t)
	start(t, disk, clustered(nil), waiting(addr)) // join may keep the value wait
}

func TestNodeWithAClusterIsNotAdded(t *testing.T) {
	first, other := start(t, newDisk(), clustered(nil)), start(t, newDisk(), clustered(nil))
	for addr, says := range map[string]string{
		other.bootstrap.Listener.Addr().String(): "only a node that was started with an empty data directory and --join wait can be added",
		first.bootstrap.Listener.Addr().String(): "dialled itself",
		ports.Reserve(t):                         "connection refused",
	} {
		reply := fmt.Sprint(dial(t, first).Do(t, "MILLRACE ADD "+addr))
		if !strings.HasPrefix(reply, "ERR node at "+addr) || !strings.Contains(reply, says) {
			t.Errorf("%s: %s, want %s", addr, reply, says)
		}
		if of := strings.HasPrefix(says, "only"); of != strings.Contains(reply, "empty data directory") {
			t.Errorf("%s: %s: says what to do about a cluster: %v", addr, reply, !of)
		}
	}
	for _, p := range []*process{first, other} {
		if nodes := p.membership.Cluster.Meta.State().Nodes(); len(nodes) != 1 {
			t.Errorf("nodes: %v", nodes)
		}
	}
}

// A cluster that does not know the secret can't add a waiting node. A node whose directory has data
// does not wait.
func TestWaitingNodeIsCareful(t *testing.T) {
	stranger := start(t, newDisk(), clustered(nil), func(c *config.Config) { c.ClusterSecret = "guessed" })
	addr := ports.Reserve(t)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := openOn(ctx, Outside{FS: newDisk()}, servertest.Config(clustered(nil), waiting(addr)), discard)
		ended <- err
	}()
	waittest.Until(t, "it turns the stranger away", func() bool {
		return strings.Contains(fmt.Sprint(dial(t, stranger).Do(t, "MILLRACE ADD "+addr)), "different cluster secrets")
	})
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("ended with %v", err)
	}
	disk := newDisk()
	alone := start(t, disk)
	dial(t, alone).Must(t, "XADD k * f v")
	alone.stop(t)
	p := launch(t, disk, servertest.Config(clustered(nil), func(c *config.Config) { c.Partitions = 1 }, waiting(ports.Reserve(t))))
	if err := p.wait(t); err == nil || !strings.Contains(err.Error(), "the data directory belongs to a standalone node") {
		t.Errorf("ended with %v", err)
	}
}

// A node that is told to stop while it waits for a cluster to join ends well.
func TestStopWhileItWaitsToJoin(t *testing.T) {
	for name, join := range map[string]string{"to be told": "wait", "for an answer": ports.Reserve(t)} {
		t.Run(name, func(t *testing.T) {
			said := make(chan struct{}, 1)
			logger := slog.New(slog.NewTextHandler(writerFunc(func(line []byte) (int, error) {
				if s := string(line); strings.Contains(s, "waiting to be added to a cluster") || strings.Contains(s, "cannot find or create the cluster") {
					select {
					case said <- struct{}{}:
					default:
					}
				}
				return len(line), nil
			}), nil))
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			c := servertest.Config(clustered(nil), func(c *config.Config) { c.Dir, c.Join = t.TempDir(), join })
			go func() { ended <- Run(ctx, Outside{}, c, logger, func(string) { t.Error("serves") }) }()
			select {
			case <-said:
			case <-time.After(patience):
				t.Error("does not wait")
			}
			cancel()
			if err := <-ended; err != nil {
				t.Errorf("ended with %v", err)
			}
		})
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }
