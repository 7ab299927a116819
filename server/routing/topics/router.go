package topics

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
)

// Node is what a Router needs from its node.
type Node interface {
	// HasLeader reports whether the node knows a leader of a partition.
	HasLeader(replication.PartitionID) bool
	// Forwards reports whether some partition has no replica on this node.
	Forwards() bool
	// BeginSwap keeps the mode of a database from changing until end is called. It fails during a change.
	BeginSwap(db int) (end func(), err error)
	// EachState calls fn with the state of each local replica, under its read lock. maintains is set if the node leads the partition,
	// and may write to it.
	EachState(fn func(state *keyspace.State, maintains bool))
	// Flush sends the replies that were filled.
	Flush()
}

// Router is a routing.Router that also runs commands on topics.
type Router struct {
	routing.Router
	node     Node
	table    *commands.Table
	handlers map[*commands.Command]*handler

	catalog catalog
	health  health
	clock   atomic.Uint64 // orders the starts of reads
	planned atomic.Bool   // some request has had a Plan
	retried sync.Map      // *replication.Request -> *call, while Retry runs it
	blocked sync.Map      // the set of *call that wait in several requests
	wake    syncx.Signal  // starts the maintenance

	mu      sync.Mutex    // orders spawn before the end of Run
	stopped chan struct{} // closed by Run
	running sync.WaitGroup
}

var _ resp.Resolver = (*Router)(nil)

// NewRouter returns a router on top of another one.
func NewRouter(slots routing.Router, table *commands.Table, node Node) *Router {
	r := &Router{Router: slots, node: node, table: table, handlers: handlersOf(table), wake: syncx.NewSignal(), stopped: make(chan struct{})}
	r.catalog.current.Store(&catalogVersion{topics: map[name]*resolved{}})
	return r
}

// afterReturns marks the CatalogVersion of a request that would run even if the cache is outdated, while earlier requests for the same
// key return. The different version makes its session wait for those.
const afterReturns = 1 << 62

// Route implements resp.Router.
func (r *Router) Route(q *replication.Request) error {
	known := r.catalog.current.Load()
	q.CatalogVersion = known.number
	cmd, _ := q.Op.(*commands.Command)
	switch {
	case cmd == nil:
		return r.routeExec(q, known)
	case cmd.NeedsTopics != nil && cmd.NeedsTopics(q.Args):
		return commands.ErrTopicUnknown
	case len(known.topics) == 0:
	case len(cmd.Keys) == 0:
		q.CatalogVersion |= afterReturns
	default:
		var few [4]*resolved
		if topics := known.topicsOf(q, few[:0]); topics != nil {
			return r.routeTopics(q, cmd, topics)
		}
	}
	return r.Router.Route(q)
}

// routeTopics routes a command of which at least one key is a cached topic.
func (r *Router) routeTopics(q *replication.Request, cmd *commands.Command, topics []*resolved) error {
	h := r.handlers[cmd]
	switch {
	case h == nil:
		q.CatalogVersion |= afterReturns
		if cmd.TakesTopicNote() {
			q.Note = topic.Note{}.Encode()
		}
		return r.Router.Route(q)
	case h.fresh, h.hasLongName(q.Args): // the cache may be stale, and plain streams have no such limit
		return commands.ErrTopicUnknown
	case h.empties && len(r.awaitedFollowers(q, r.catalog.current.Load())) > 0: // a retry follows the earlier replies
		return commands.ErrTopicUnknown
	case h.triesSingle(r, q, topics[0], q.Args):
		if shard, ok := h.single(topics[0], cmd, q.Args); ok {
			if shard == commands.AnyShard {
				shard = r.anyShard(topics[0], r.hasLeader)
			}
			q.Args[1], q.Note = topics[0].keys[shard], topics[0].note
			return r.Router.Route(q)
		}
	}
	c := r.newCall(q)
	c.topics = slices.Clone(topics)
	s, err := h.plan(c)
	return r.attach(c, s, err)
}

// attach makes Submit run a call in place of its request. s is nil if the call takes several rounds.
func (r *Router) attach(c *call, s *scatter, err error) error {
	c.q.Holds = s == nil
	if err == nil && s != nil {
		c.q.Holds, err = c.route(s)
	}
	if err != nil {
		return commands.ErrTopicUnknown // invariant 4
	}
	c.q.Plan = c
	if !r.planned.Load() {
		r.planned.Store(true)
	}
	return nil
}

func hasPlan(q *replication.Request) bool { return q.Plan != nil }

// ReadNow implements resp.Router.
func (r *Router) ReadNow(qs []*replication.Request) (taken int, later bool) {
	if r.planned.Load() && slices.ContainsFunc(qs, hasPlan) {
		return 0, false
	}
	return r.Router.ReadNow(qs)
}

// Submit implements resp.Router.
func (r *Router) Submit(qs []*replication.Request) { r.distribute(qs, routing.Router.Submit) }

// Queue implements resp.Router.
func (r *Router) Queue(qs []*replication.Request) { r.distribute(qs, routing.Router.Queue) }

func (r *Router) distribute(qs []*replication.Request, how func(routing.Router, []*replication.Request)) {
	if !r.planned.Load() || !slices.ContainsFunc(qs, hasPlan) {
		how(r.Router, qs)
		return
	}
	all := make([]*replication.Request, 0, len(qs))
	var long []*call
	for _, q := range qs {
		switch c, _ := q.Plan.(*call); {
		case c == nil:
			all = append(all, q)
		case c.scatter != nil:
			all = c.scatter.appendRequests(all)
		default:
			long = append(long, c)
		}
	}
	how(r.Router, all)
	for _, c := range long { // their requests must follow the earlier ones of their connections
		r.start(c, r.handlers[c.cmd].run)
	}
}

// start runs a call in a goroutine, and fills its reply.
func (r *Router) start(c *call, run func(*call) (merge.Value, error)) {
	c.ownArguments()
	finish := func(reply merge.Value, err error) {
		c.finish(reply, err)
		r.node.Flush()
	}
	if !r.spawn(func() { finish(run(c)) }) {
		finish(nil, errStopped)
	}
}

// spawn starts a goroutine unless the router has stopped.
func (r *Router) spawn(f func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if syncx.Closed(r.stopped) {
		return false
	}
	r.running.Go(f)
	return true
}

// Run maintains the topics in the node's partitions until ctx ends. It then aborts the commands that are still running.
func (r *Router) Run(ctx context.Context) {
	newMaintenance(r).run(ctx)
	r.mu.Lock()
	close(r.stopped)
	r.mu.Unlock()
	r.running.Wait()
}

// Notify must be called when a local replica may have gained its first part of a topic. It does not block.
func (r *Router) Notify() { r.wake.Notify() }

func (r *Router) callOf(q *replication.Request) *call {
	plan, retried := r.retried.Load(q)
	if !retried {
		plan = q.Plan
	}
	c, _ := plan.(*call)
	return c
}

// Cancel implements resp.Router.
func (r *Router) Cancel(q *replication.Request) {
	if c := r.callOf(q); c != nil {
		c.cancel()
	} else {
		r.Router.Cancel(q)
	}
}

// Unblock implements resp.Router.
func (r *Router) Unblock(q *replication.Request, withError bool, done func(bool)) {
	if c := r.callOf(q); c != nil {
		c.unblock(withError, done)
	} else {
		r.Router.Unblock(q, withError, done)
	}
}

// Waits implements resp.Router.
func (r *Router) Waits(q *replication.Request) bool {
	if c := r.callOf(q); c != nil {
		return c.waitingParts() > 0
	}
	return r.Router.Waits(q)
}

// Stepwise implements resp.Router. All shards of a topic have the same groups.
func (r *Router) Stepwise(db int, key []byte) bool {
	if t := r.catalog.current.Load().topics[name{db, string(key)}]; t != nil {
		key = t.keys[0]
	}
	return r.Router.Stepwise(db, key)
}

// Surplus implements routing.Router.
func (r *Router) Surplus() int {
	n := r.Router.Surplus()
	for c := range r.blocked.Range {
		n += max(c.(*call).waitingParts()-1, 0)
	}
	return n
}
