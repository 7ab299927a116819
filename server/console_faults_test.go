package server_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// faultyNode is a node whose disk can be slow or hang, and whose connections to a node can be cut.
type faultyNode struct {
	*node
	slow, hangs atomic.Bool
	released    chan struct{} // closed by hang at the end of the test

	mu    sync.Mutex // guards the fields below
	conns []net.Conn
	cutTo string
}

func startFaulty(t *testing.T, change ...func(*config.Config)) *faultyNode {
	n := &faultyNode{released: make(chan struct{})}
	o := server.Outside(vfs.WithFaults(vfs.NewMem(), n.onDisk))
	o.Dial = n.dialNode
	n.node = startOn(t, o, append(change, servertest.OnHTTP("127.0.0.1:0"))...)
	return n
}

// faultyCluster returns three nodes, and the cluster address of the first.
func faultyCluster(t *testing.T) (nodes []*faultyNode, first string) {
	first = ports.Reserve(t)
	for i := range 3 {
		nodes = append(nodes, startFaulty(t, servertest.Clustered, func(c *config.Config) {
			c.ElectionTimeout = time.Second
			if i == 0 {
				c.ClusterAddr = first
			} else {
				c.Join = first
			}
		}))
	}

	for _, n := range nodes {
		c := n.dial(t)
		waittest.Until(t, "all are voters", func() bool { return strings.Count(fmt.Sprint(c.Do(t, "MILLRACE NODES")), " voter 1 ") == 3 })
	}
	return nodes, first
}

func (n *faultyNode) onDisk(op vfs.Op) error {
	if n.slow.Load() && op.Kind == vfs.OpWrite {
		time.Sleep(200 * time.Millisecond)
	}
	if n.hangs.Load() {
		<-n.released
	}
	return nil
}

func (n *faultyNode) dialNode(ctx context.Context, addr string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if addr == n.cutTo {
		return nil, errors.New("cut")
	}

	c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err == nil {
		n.conns = append(n.conns, c)
	}
	return c, err
}

// hang stalls the disk, and waits until the node has noticed. A page that is requested earlier waits for the history.
func (n *faultyNode) hang(t *testing.T) {
	t.Cleanup(func() { close(n.released) })
	n.hangs.Store(true)
	must.OK(t, n.dial(t).SendLines("SET k v"))
	waittest.Until(t, "the node reports its stall", func() bool {
		pause()
		return strings.Contains(n.request(t, "GET", "/readyz", ""), "the disk has not responded")
	})
}

func (n *faultyNode) cut(to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cutTo = to
	for _, c := range n.conns {
		if c.RemoteAddr().String() == to {
			c.Close()
		}
	}
}

// awaitNodesPage waits until the page of nodes has a text on each of the nodes. It calls meanwhile before each try.
func awaitNodesPage(t *testing.T, nodes []*faultyNode, text string, meanwhile func()) {
	t.Helper()
	waittest.Until(t, "the console shows: "+text, func() bool {
		meanwhile()
		return !slices.ContainsFunc(nodes, func(n *faultyNode) bool {
			page := n.request(t, "GET", "/nodes", "")
			return !strings.HasPrefix(page, "200") || !strings.Contains(page, text)
		})
	})
}

func pause() { time.Sleep(250 * time.Millisecond) }

func TestConsoleRespondsWhileTheDiskHangs(t *testing.T) {
	t.Parallel()
	n := startFaulty(t)
	n.hang(t)
	awaitNodesPage(t, []*faultyNode{n}, "the disk has not responded", pause)
}

func TestConsoleRespondsWhileTheLeadersDiskHangs(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for several seconds")
	t.Parallel()
	nodes, _ := faultyCluster(t)
	nodes[0].hang(t)
	awaitNodesPage(t, nodes[:1], "the disk has not responded", pause)
}

func TestConsoleShowsASlowDisk(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for several seconds")
	t.Parallel()
	nodes, _ := faultyCluster(t)
	sick, c := nodes[0], nodes[0].dial(t)
	sick.slow.Store(true)
	defer sick.slow.Store(false)
	awaitNodesPage(t, nodes, sick.Addr+" leads no partition: it has a slow disk", func() { c.Do(t, "INCR n") })
}

func TestConsoleShowsABrokenLink(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for several seconds")
	t.Parallel()
	nodes, first := faultyCluster(t)
	nodes[1].cut(first)
	awaitNodesPage(t, nodes, "link from "+nodes[1].Addr+" to "+nodes[0].Addr+" is broken", pause)
}
