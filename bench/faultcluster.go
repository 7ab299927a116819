//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/millrace-io/millrace/integration/chaos/faultnet"
	"github.com/millrace-io/millrace/internal/testing/ports"
)

const faultNodes = 3

// faultCluster is a cluster of Millrace or etcd whose disks and links can fail.
type faultCluster struct {
	kind       kind
	partitions int
	net        *faultnet.Network
	nodes      []*faultNode
}

// faultNode is a server on a faulty disk, behind a proxy.
type faultNode struct {
	server
	id       uint64 // in faultnet
	peerAddr string
	proxy    *faultnet.Proxy
	disk     faultyDisk
	pid      atomic.Int64

	etcdID     uint64
	etcdClient *grpc.ClientConn // nil for Millrace
}

// start starts the nodes, and waits until leadership is balanced. The caller must call stop even
// after an error.
func (c *faultCluster) start(b *bench) error {
	c.net = faultnet.New()
	c.net.Identify = c.dialler
	for range faultNodes {
		if err := c.addNode(b.dir); err != nil {
			return err
		}
	}
	for _, n := range c.nodes {
		n.args = append([]string{b.program(c.kind)}, c.arguments(n)...)
		if err := n.runWith(n.startOnDisk); err != nil {
			return err
		}
	}
	for deadline := time.Now().Add(stableTimeout); ; time.Sleep(100 * time.Millisecond) {
		if err := c.checkStable(); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

func (c *faultCluster) addNode(dir string) (err error) {
	n := &faultNode{id: uint64(len(c.nodes) + 1)}
	n.kind = c.kind
	n.disk.closed = make(chan struct{})
	if n.dir, err = os.MkdirTemp(dir, string(c.kind)+"-"); err != nil {
		return err
	}
	if n.addr, err = ports.Addr(); err != nil {
		return err
	}
	if n.peerAddr, err = ports.Addr(); err != nil {
		return err
	}
	if n.proxy, err = c.net.Listen(n.peerAddr); err != nil {
		return err
	}
	n.proxy.SetNodeID(n.id)
	c.nodes = append(c.nodes, n)
	if c.kind == etcd {
		n.etcdClient, err = dialEtcd(n.addr)
	}
	return err
}

func (n *faultNode) startOnDisk(cmd *exec.Cmd) error {
	if err := n.disk.start(cmd); err != nil {
		return err
	}
	n.pid.Store(int64(cmd.Process.Pid))
	return nil
}

func (c *faultCluster) arguments(n *faultNode) []string {
	if c.kind == etcd {
		return etcdArguments(n, c.nodes)
	}
	args := []string{
		"serve", "--addr", n.addr, "--dir", n.dir, "--partitions", strconv.Itoa(c.partitions),
		"--cluster-addr", n.peerAddr, "--cluster-advertise", n.proxy.Addr(), "--cluster-secret", "bench",
	}
	if n != c.nodes[0] {
		args = append(args, "--join", c.nodes[0].proxy.Addr())
	}
	return args
}

// checkStable returns an error unless all nodes vote, and leadership has no reason to move.
func (c *faultCluster) checkStable() error {
	if c.kind == etcd {
		return learnEtcdIDs(c.nodes)
	}
	leaders := c.leaders(c.nodes[0])
	led := map[*faultNode]int{}
	for _, leader := range leaders {
		led[leader]++
		if leader == nil || led[leader] > (c.partitions+faultNodes-1)/faultNodes {
			return errors.New("leadership is not balanced")
		}
	}
	nodes, err := (&job{server: &leaders[0].server}).nodes()
	for _, n := range nodes {
		n["lag"], _, _ = strings.Cut(n["lag"], " ") // of the first partition
	}
	if why := whyUnstable(nodes, faultNodes); err == nil && why != "" {
		return fmt.Errorf("the cluster is not stable: %s", why)
	}
	return err
}

// leaders returns the leader of each partition, or nil where the observer reports none.
func (c *faultCluster) leaders(observer *faultNode) []*faultNode {
	if c.kind == etcd {
		return []*faultNode{etcdLeader(observer, c.nodes)}
	}
	leaders := make([]*faultNode, c.partitions)
	rows, _ := (&job{server: &observer.server}).nodes()
	for _, row := range rows {
		i := slices.IndexFunc(c.nodes, func(n *faultNode) bool { return n.addr == row["client-addr"] })
		for word := range strings.FieldsSeq(row["leads"]) {
			if partition, err := strconv.Atoi(word); err == nil && i >= 0 {
				leaders[partition] = c.nodes[i]
			}
		}
	}
	return leaders
}

// stop kills the nodes, removes their data, and returns their logs.
func (c *faultCluster) stop() (logs []byte) {
	for _, n := range c.nodes {
		if n.etcdClient != nil {
			_ = n.etcdClient.Close() // fails only if it is already closed
		}
		if n.done != nil {
			n.kill()
		}
	}
	c.net.Close()
	for _, n := range c.nodes {
		n.disk.close()
		_ = os.RemoveAll(n.dir) // leftovers are removed when the benchmark exits
		logs = fmt.Appendf(logs, "--- node %d\n%s", n.id, &n.out)
	}
	return logs
}
