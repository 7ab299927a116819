package playground

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/child"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/xq"
)

// exitRemoved is the exit code of a node that was removed from its cluster.
const exitRemoved = 78

type node struct {
	Options
	number                            int
	dir                               string
	addr, clusterAddr, httpAddr, join string
	pid                               atomic.Int64
	leads                             bool // at the last checkReady
}

// supervise runs the node until ctx is done. An exit is an error only before the cluster has formed.
func (n *node) supervise(ctx context.Context, formed func() bool) error {
	log, err := os.Create(n.dir + ".log")
	if err != nil {
		return err
	}
	defer log.Close()
	for {
		cmd := child.Command(ctx, n.Program, "serve", "--dir", n.dir, "--addr", n.addr, "--http-addr", n.httpAddr,
			"--cluster-addr", n.clusterAddr, "--join", n.join, "--partitions", strconv.Itoa(n.Partitions), "--log-segment-bytes", "16mb")
		// The user's settings may name a real cluster or backup location.
		cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "MILLRACE_") })
		cmd.Stderr = log
		if err := cmd.Start(); err != nil {
			return fmt.Errorf("start node %d: %w", n.number, err)
		}
		if n.pid.Swap(int64(cmd.Process.Pid)) != 0 {
			fmt.Fprintf(n.Out, "Node %d runs again, with PID %d.\n", n.number, cmd.Process.Pid)
		}
		_ = cmd.Wait() // ProcessState has the details
		switch {
		case ctx.Err() != nil:
			return nil
		case !formed():
			text, _ := os.ReadFile(log.Name())
			_, reason, _ := strings.Cut("\n"+string(text), "\nmillrace: ")
			return fmt.Errorf("node %d did not start: %s", n.number, cmp.Or(reason, cmd.ProcessState.String()))
		case cmd.ProcessState.ExitCode() == exitRemoved:
			fmt.Fprintf(n.Out, "Node %d was removed from the cluster.\n", n.number)
			return nil
		}
		fmt.Fprintf(n.Out, "Node %d has ended (%v); restarting it in %v.\n", n.number, cmd.ProcessState, n.RestartAfter)
		if !syncx.Sleep(ctx, n.RestartAfter) {
			return nil
		}
	}
}

// checkReady reports whether the node serves clients, and knows all nodes as voters.
func (n *node) checkReady(ctx context.Context) bool {
	socket, err := net.DialTimeout("tcp", n.addr, time.Second)
	if err != nil {
		return false
	}
	conn := redisconn.New(socket, time.Second)
	defer conn.Close()
	// Otherwise the leaders would move soon after they were printed.
	balanced := conn.Do(ctx, "MILLRACE", "TRANSFER").Err() == nil
	members, _ := xq.On(ctx, conn).Nodes()
	voters := 0
	for _, member := range members {
		if member.Voter {
			voters++
		}
		if member.Self {
			n.leads = len(member.Leads) > 0
		}
	}
	return balanced && voters == n.Nodes && conn.Do(ctx, "DBSIZE").Err() == nil
}
