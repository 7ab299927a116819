package playground

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/syncx"
)

// Options describe the cluster.
type Options struct {
	Program           string // the millrace binary
	Nodes, Partitions int
	Port              int // for the clients of the first node; 0 selects free ports
	RestartAfter      time.Duration
	Out               io.Writer
}

// The offsets of a node's other ports from its client port.
const (
	clusterOffset = 100
	httpOffset    = 2000
)

// Free ports are chosen below the ephemeral range. Any outgoing connection can take a port in that
// range while its node starts, or is down after a kill.
const (
	firstFreePort = 10_000
	freePorts     = 2000
)

// Run runs the cluster until ctx is done, and then deletes its data.
func Run(ctx context.Context, o Options) (err error) {
	dir, err := os.MkdirTemp("", "millrace-playground-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	nodes, err := plan(o, dir)
	if err != nil {
		return err
	}
	var running sync.WaitGroup
	defer running.Wait()
	cluster, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var formed atomic.Bool
	for _, n := range nodes {
		running.Go(func() {
			if err := n.supervise(cluster, formed.Load); err != nil {
				stop(err)
			}
		})
	}
	fmt.Fprintf(o.Out, "Starting %s in %s.\n", display.Count(o.Nodes, "node", "nodes"), dir)
	for rounds := 0; !formed.Load() && syncx.Sleep(cluster, 100*time.Millisecond); {
		if !slices.ContainsFunc(nodes, func(n *node) bool { return !n.checkReady(cluster) }) {
			rounds++
		}
		formed.Store(rounds > 1 && slices.ContainsFunc(nodes, func(n *node) bool { return n.leads })) // the first round moves leaders
	}
	if formed.Load() {
		describe(o.Out, nodes)
	}
	<-cluster.Done()
	if ctx.Err() == nil {
		return context.Cause(cluster)
	}
	fmt.Fprintln(o.Out, "\nStopping the nodes, and deleting their data.")
	return nil
}

// plan assigns addresses, after checking that they are free.
func plan(o Options, dir string) (nodes []*node, _ error) {
	var peers []string
	for i := range o.Nodes {
		n := &node{Options: o, number: i + 1, dir: filepath.Join(dir, fmt.Sprint("node", i+1))}
		for addr, offset := range map[*string]int{&n.addr: 0, &n.clusterAddr: clusterOffset, &n.httpAddr: httpOffset} {
			listener, err := o.listen(i + offset)
			if err != nil {
				return nil, fmt.Errorf("%w: choose another --port, or 0 for free ones", err)
			}
			defer listener.Close()
			*addr = listener.Addr().String()
		}
		nodes, peers = append(nodes, n), append(peers, n.clusterAddr)
	}
	for _, n := range nodes {
		n.join = strings.Join(peers, ",")
	}
	return nodes, nil
}

// listen occupies the port at an offset from Port, or any free one if Port is 0.
func (o Options) listen(offset int) (l net.Listener, err error) {
	if o.Port != 0 {
		return net.Listen("tcp", fmt.Sprint("127.0.0.1:", o.Port+offset))
	}
	for range freePorts {
		l, err = net.Listen("tcp", fmt.Sprint("127.0.0.1:", firstFreePort+rand.IntN(freePorts)))
		if err == nil {
			break
		}
	}
	return l, err
}

func describe(out io.Writer, nodes []*node) {
	const row = "%-4v  %-15v  %-7v  %-8v  %v\n"
	text, victim := fmt.Sprintf("\n"+row, "NODE", "ADDRESS", "PID", "ROLE", "CONSOLE"), nodes[0]
	for _, n := range nodes {
		role := "follower"
		if n.leads {
			role, victim = "leader", n
		}
		text += fmt.Sprintf(row, n.number, n.addr, n.pid.Load(), role, "http://"+n.httpAddr)
	}
	fmt.Fprintf(out, "%s\nIn another terminal, run a load test, and kill a node during it:\n\n"+
		"  millrace bench --addr %s & sleep 3; kill -9 %d; wait\n\n"+
		"Press Ctrl-C to stop the cluster and delete its data.\n", text, nodes[0].addr, victim.pid.Load())
}
