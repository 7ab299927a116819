package broadcast

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync/atomic"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/routing"
)

var (
	errUndecided = errors.New("UNCERTAIN partition 0 has not confirmed the command: it takes effect in all partitions or in none")
	errCommitted = errors.New("UNCERTAIN not all partitions have confirmed the command, but it is committed: " +
		"it takes effect in each as soon as that is available, so do not repeat it")
)

// Node is what a Coordinator needs from its node.
type Node interface {
	routing.Broadcaster
	// RunInFirst runs a request in partition 0. The outcome is Dropped if ctx ends first.
	RunInFirst(context.Context, *replication.Request) routing.Answer
	// Replicas returns the local replicas, except those of a standby.
	Replicas() []Replica
	// UpNodes returns the reachable nodes of the cluster, including this one.
	UpNodes() []uint64
}

// Replica is a local replica of a partition.
type Replica struct {
	Broadcast *keyspace.Broadcast
	Leads     bool
}

// Coordinator runs commands in all partitions.
type Coordinator struct {
	node   Node
	table  *commands.Table
	peers  *rpc.Peers // nil on a standalone node
	logger *slog.Logger

	running context.Context // ends with Run
	stop    context.CancelFunc
	wake    syncx.Signal
	current atomic.Uint64 // the number that this node is coordinating: 0 for none, or unnumbered
	pause   pause
}

const unnumbered = math.MaxUint64

// New returns a Coordinator. peers is nil on a standalone node.
func New(node Node, table *commands.Table, peers *rpc.Peers, logger *slog.Logger) *Coordinator {
	c := &Coordinator{node: node, table: table, peers: peers, logger: logger, wake: syncx.NewSignal()}
	c.running, c.stop = context.WithCancel(context.Background())
	if peers != nil {
		pauseRequests.Handle(peers, c.handlePause)
		isCoordinating.Handle(peers, c.handleIsCoordinating)
	}
	return c
}

// Execute runs a client's request, and returns its reply. Calls must not overlap. If the node stops
// first, ok is false, and partitions may still use the request's arguments.
func (c *Coordinator) Execute(q *replication.Request) (a routing.Answer, ok bool) {
	if q.Op.(*commands.Command).Spread.Fences() {
		defer c.pauseAll(c.running)()
	}
	c.current.Store(unnumbered)
	defer c.current.Store(0)
	a = c.execute(c.running, q)
	return a, !c.Stopped()
}

func (c *Coordinator) execute(ctx context.Context, q *replication.Request) routing.Answer {
	begun := c.node.RunInFirst(ctx, c.step(commands.BroadcastBegin, c.highest(), q))
	n, ok := numberIn(begun)
	if !ok {
		return refusal(begun)
	}
	c.current.Store(n)
	for _, prepared := range c.node.RunEverywhere(ctx, c.step(commands.BroadcastPrepare, n, q)) {
		if _, ok := numberIn(prepared); !ok {
			c.finish(ctx, n) // if this fails, the recovery aborts it
			return refusal(prepared)
		}
	}
	commit := c.step(commands.BroadcastCommit, n, nil)
	commit.Proto, commit.Client = q.Proto, q.Client
	first := *commit
	first.To = q.To // for the client's statistics
	decided := c.node.RunInFirst(ctx, &first)
	if decided.Outcome == replication.Ran && !commands.IsReply(decided.Reply, commands.ErrBroadcastAborted) {
		return merge(q, append([]routing.Answer{decided}, c.node.RunEverywhere(ctx, commit)...))
	}
	switch committed, known := c.finish(ctx, n); {
	case decided.Outcome == replication.Ran || decided.Outcome == replication.NotRun:
		return refusal(decided)
	case known && committed < n:
		return failure(replication.NotRun, commands.ErrBroadcastAborted)
	case committed == n:
		return failure(replication.Uncertain, errCommitted)
	}
	return failure(replication.Uncertain, errUndecided)
}

// finish aborts a command unless it is committed, and distributes the decision. It returns the highest
// committed number, if partition 0 has answered.
func (c *Coordinator) finish(ctx context.Context, n uint64) (committed uint64, known bool) {
	decision := commands.BroadcastAbort
	committed, known = numberIn(c.node.RunInFirst(ctx, c.step(decision, n, nil)))
	if committed == n {
		decision = commands.BroadcastCommit
	}
	if known {
		c.node.RunEverywhere(ctx, c.step(decision, n, nil)) // a partition that misses it stays prepared, and is recovered
	}
	return committed, known
}

// highest returns the highest number in the local replicas. After millrace recover, it may exceed that of partition 0.
func (c *Coordinator) highest() (n uint64) {
	for _, r := range c.node.Replicas() {
		n = max(n, r.Broadcast.Value().Number)
	}
	return n
}

// step returns the request for a step of the protocol. of is the client's request, or nil.
func (c *Coordinator) step(name string, n uint64, of *replication.Request) *replication.Request {
	q := &replication.Request{Op: c.table.Routed(name), Args: commands.BroadcastArgs(name, n), Proto: wire.RESP2}
	if of != nil {
		q.Args, q.DB = append(q.Args, of.Args...), of.DB
	}
	return q
}

// numberIn returns the reply of a step that has succeeded.
func numberIn(a routing.Answer) (uint64, bool) {
	digits, isNumber := bytes.CutPrefix(bytes.TrimSpace(a.Reply), []byte(":"))
	n, ok := commands.ParseInt(digits)
	return uint64(n), a.Outcome == replication.Ran && isNumber && ok
}

// refusal returns the reply for a command that will never commit, because a step has had this answer.
func refusal(a routing.Answer) routing.Answer {
	if a.Outcome != replication.Ran && a.Outcome != replication.NotRun {
		return failure(replication.NotRun, commands.ErrBroadcastAborted)
	}
	return a
}

func failure(o replication.Outcome, err error) routing.Answer {
	return routing.Answer{Outcome: o, Reply: commands.AppendError(nil, err)}
}

// merge returns the reply to a committed command.
func merge(q *replication.Request, answers []routing.Answer) routing.Answer {
	var parts []commands.SpreadPart
	for _, a := range answers {
		// A partition that has received its slots since the commit has the effect with them.
		if !commands.IsReply(a.Reply, commands.ErrBroadcastDone) && !commands.IsReply(a.Reply, commands.ErrBroadcastAborted) {
			parts = append(parts, commands.SpreadPart{Reply: a.Reply})
		}
	}
	if len(parts) == 0 || slices.ContainsFunc(answers, func(a routing.Answer) bool { return a.Outcome != replication.Ran }) {
		return failure(replication.Uncertain, errCommitted)
	}
	return routing.Answer{Outcome: replication.Ran, Reply: q.Op.(*commands.Command).Spread.Merge(q.Args, q.Proto, parts)}
}
