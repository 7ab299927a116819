package dbmode

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// Node is what a Coordinator needs from its node.
type Node interface {
	// Sharding returns the modes in the local replica of partition 0.
	Sharding() *keyspace.Sharding
	// Replicas returns the local replicas that have slots, and that of partition 0.
	Replicas() []Replica
	// RunInFirst runs a command in partition 0, and returns its reply. An error reply is returned as an error.
	RunInFirst(ctx context.Context, db int, args [][]byte) ([]byte, error)
	// RunInAll runs a command in all partitions that have slots. It fails unless that has covered every slot.
	RunInAll(ctx context.Context, db int, args [][]byte) error
	// UpNodes returns the reachable nodes of the cluster, including this one.
	UpNodes() []uint64
}

// Replica is a local replica of a partition.
type Replica struct {
	Sharding *keyspace.Sharding
	Leads    bool
}

// Coordinator changes the modes of databases. It is safe for concurrent use.
type Coordinator struct {
	node   Node
	peers  *rpc.Peers // nil on a standalone node
	logger *slog.Logger
	wake   syncx.Signal
	swaps  swaps
}

// awaitVersion blocks until a node routes by a version of a database's mode, or by a later one.
var awaitVersion = rpc.Method[versionRequest, rpc.None]{Name: "dbmode.AwaitVersion", Timeout: 3 * time.Second, Stage: rpc.Joined}

type versionRequest struct {
	DB      uint16 `json:"db"`
	Version uint64 `json:"version"`
	// DrainSwaps makes the node run swaps.drain instead.
	DrainSwaps bool `json:"drain_swaps,omitempty"`
}

var errAborted = errors.New("TRYAGAIN the change was aborted because it took too long or overlapped with another one: repeat the command")

// New returns a Coordinator. peers is nil on a standalone node.
func New(node Node, peers *rpc.Peers, logger *slog.Logger) *Coordinator {
	c := &Coordinator{node: node, peers: peers, logger: logger, wake: syncx.NewSignal()}
	c.swaps.running, c.swaps.held = map[int]int{}, map[int]hold{}
	if peers != nil {
		awaitVersion.Handle(peers, c.handleAwaitVersion)
	}
	return c
}

// Change sets the mode of a database, and blocks until all reachable nodes use it. Its error is a reply for the client.
func (c *Coordinator) Change(ctx context.Context, db int, unsharded bool) error {
	current, err := c.propose(ctx, db, keyspace.Mode{}) // reads through the log, because the local replica may be stale
	if err != nil {
		return err
	}
	decision, refusal := current.Aborted(), error(nil)
	if current.Unsharded != unsharded {
		// Without this check, a change that cannot succeed would interrupt the database's clients.
		if err := c.node.RunInAll(ctx, db, [][]byte{[]byte(commands.ModeCheck)}); err != nil {
			return err
		}
		decision, refusal = c.prepare(ctx, db, current.Prepared())
	}
	decided, err := c.decide(ctx, db, decision)
	if err == nil { // also after an abort, because a node rejects SWAPDB until it has the decision
		err = c.awaitRouters(ctx, versionRequest{DB: uint16(db), Version: decided.Version})
	}
	switch {
	case err != nil:
		return fmt.Errorf("UNCERTAIN the mode of database %d may have changed: repeat the command (%w)", db, err)
	case decided.Unsharded != unsharded && refusal != nil:
		return refusal
	case decided.Unsharded != unsharded:
		return errAborted
	}
	return nil
}

// prepare runs the first phase, and returns the decision to propose. For an abort it also returns the reason.
func (c *Coordinator) prepare(ctx context.Context, db int, prepared keyspace.Mode) (keyspace.Mode, error) {
	if err := c.drainSwaps(ctx, db, prepared.Version-1); err != nil {
		return prepared.Aborted(), err
	}
	_, err := c.propose(ctx, db, prepared)
	if err == nil {
		err = c.node.RunInAll(ctx, db, commands.ModeSetArgs(prepared))
	}
	if err != nil {
		return prepared.Aborted(), err
	}
	return prepared.Committed(), nil
}

// decide proposes a decision, and distributes the one that has won.
func (c *Coordinator) decide(ctx context.Context, db int, decision keyspace.Mode) (keyspace.Mode, error) {
	decided, err := c.propose(ctx, db, decision)
	if err != nil || decided.Changing() { // a later change has begun, and distributes its own decision
		return decided, err
	}
	return decided, c.node.RunInAll(ctx, db, commands.ModeSetArgs(decided))
}

// propose offers a mode to partition 0, and returns the mode that the partition then has.
func (c *Coordinator) propose(ctx context.Context, db int, m keyspace.Mode) (keyspace.Mode, error) {
	reply, err := c.node.RunInFirst(ctx, db, commands.ModeSetArgs(m))
	if err != nil {
		return m, err
	}
	return commands.ParseMode(reply)
}

// awaitRouters ignores nodes that do not respond: partitions reject their misrouted commands until they have caught up.
func (c *Coordinator) awaitRouters(ctx context.Context, q versionRequest) error {
	if c.peers != nil {
		awaitVersion.All(ctx, c.peers, c.node.UpNodes(), q)
		return nil
	}
	_, err := c.handleAwaitVersion(ctx, mesh.Identity{}, q)
	return err
}

func (c *Coordinator) handleAwaitVersion(ctx context.Context, _ mesh.Identity, q versionRequest) (rpc.None, error) {
	if q.DrainSwaps {
		return rpc.None{}, c.swaps.drain(ctx, int(q.DB), q.Version)
	}
	return rpc.None{}, syncx.Until(ctx, time.Millisecond, func() bool { return c.node.Sharding().Of(int(q.DB)).Version >= q.Version })
}
