package routing

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
)

// slotRouter routes requests to the partitions that own their keys. A request with keys in several partitions is spread over them, or
// rejected.
type slotRouter struct {
	Options
	table      atomic.Pointer[table]
	bins       sync.Pool // *bins
	waiting    waitingSpreads
	broadcasts broadcasts
	straddlers straddlers
	gate       gate
	wake       syncx.Signal    // wakes Run
	running    context.Context // ends with Run
	stop       context.CancelFunc
	ordering   sync.Mutex // held while bins that are ordered are dispatched

	// mu guards strays, writes to table, and Request.RouteState of submitted requests. It is acquired before a route's lock.
	mu     sync.Mutex
	strays []*replication.Request // requests returned after their route was replaced
}

func newSlotRouter(o Options) *slotRouter {
	r := &slotRouter{Options: o, wake: syncx.NewSignal()}
	r.running, r.stop = context.WithCancel(context.Background())
	r.broadcasts.router = r
	r.bins.New = func() any { return &bins{router: r} }
	var routes []*route
	for i, to := range o.Partitions {
		routes = append(routes, newRoute(Route{replication.PartitionID(i), hashslot.Assignment{Range: hashslot.InitialRange(i, len(o.Partitions))}, to}))
	}
	if routes == nil {
		routes = append(routes, newRoute(unownedRoute(hashslot.All)))
	}
	r.table.Store(newTable(routes))
	return r
}

// Route implements resp.Router.
func (r *slotRouter) Route(q *replication.Request) error {
	if q.Sequence {
		return r.routeSequence(q)
	}
	r.prefetch(q) // must precede routing, which copies q for each partition that it spans
	if cmd, _ := q.Op.(*commands.Command); r.Routes != nil && cmd != nil && cmd.Spread != nil && needsTime(r.sharding().Of(q.DB), cmd, q) {
		q.Holds = !r.readsAtOnce(q) // hold back the connection's later commands; set this now, because the connection reads the field before any rerouting
	}
	if r.movesTogether(q) {
		q.Holds = true // hold back the connection's later commands, because q may have to wait for the slot migration
	}
	if err := r.routeOrWait(r.table.Load(), q); err != nil {
		return err
	}
	r.CrossSlotUse.note(q)
	return r.checkMemory(q)
}

// checkMemory rejects a routed request that needs memory in a partition that has none.
func (r *slotRouter) checkMemory(q *replication.Request) error {
	if r.Options.Full == nil {
		return nil
	}
	if full := r.Options.Full.Load(); full != nil && NeedsMemory(q) {
		if p, one := q.RouteState.(*route); one && slices.Contains(*full, p.ID) {
			return WithSpaceAdvice(q, commands.ErrOOM)
		}
		if _, all := q.RouteState.(*everywhere); all && len(*full) > 0 {
			return commands.ErrOOM
		}
	}
	return nil
}

// NeedsMemory reports whether a request is rejected above maxmemory.
func NeedsMemory(q *replication.Request) bool {
	cmd, _ := q.Op.(*commands.Command)
	return cmd != nil && cmd.NeedsMemory(q.Args) || slices.ContainsFunc(q.Exec, NeedsMemory)
}

// WithSpaceAdvice is Command.WithSpaceAdvice for a request.
func WithSpaceAdvice(q *replication.Request, err error) error {
	cmd, _ := q.Op.(*commands.Command)
	return cmd.WithSpaceAdvice(err)
}

// needsTime reports whether the router may delay submitting a command to its partitions.
func needsTime(mode keyspace.Mode, cmd *commands.Command, q *replication.Request) bool {
	if len(cmd.Keys) > 0 && !cmd.Spread.InRounds() {
		return false
	}
	keys := KeysOf(q)
	return len(keys) == 0 || slices.ContainsFunc(keys[1:], func(k commands.Key) bool {
		return mode.Slot(q.Args[k.Index]) != mode.Slot(q.Args[keys[0].Index])
	})
}

// readsAtOnce reports whether a read of all partitions can do without Holds, because no slot is
// about to move. Migrations then wait for it: see broadcasts.
func (r *slotRouter) readsAtOnce(q *replication.Request) bool {
	return q.Followed && q.Kind != replication.Change && len(r.table.Load().routes) > 1 &&
		(r.Moving == nil || len(r.Moving()) == 0) && r.broadcasts.mayRun()
}

func (r *slotRouter) route(t *table, q *replication.Request) error {
	t.routes[0].assign(q)
	if len(t.routes) == 1 {
		return nil
	}
	if q.Exec != nil {
		return r.routeExec(t, q)
	}
	cmd, _ := q.Op.(*commands.Command)
	keys := KeysOf(q)
	switch {
	case r.sharding().Of(q.DB).Unsharded && (len(keys) > 0 || cmd.ScansSlots() || cmd.CoversDatabase && q.InExec):
		// Outside a transaction, FLUSHDB and the like run in all partitions, which is correct even if the mode is outdated.
		t.ofSlot(keyspace.UnshardedSlot).assign(q)
		if cmd.ScansSlots() && !q.InExec {
			q.Note = commands.UnshardedScanNote()
		}
	case len(keys) > 0:
		return r.routeKeys(t, q, cmd, keys)
	case cmd.ScansSlots():
		return r.routeScan(t, q)
	case cmd.Spread != nil:
		e := &everywhere{router: r, r: q, of: cmd.Spread, twoPhase: cmd.Spread.Destructive() && r.TwoPhase != nil}
		if e.twoPhase && r.Routes == nil { // a cluster has set this before
			q.Holds = true
		}
		e.once = r.Routes != nil && q.Followed && !q.Holds
		q.RouteState = e
	}
	return nil // it has no keys, so any partition can answer with its error
}

// redirected is Request.RouteState of a request that was replaced by a copy.
type redirected struct{ to *replication.Request }

// routeAnew returns a copy of a request that has not run, routed by the current table.
func (r *slotRouter) routeAnew(q *replication.Request) (again *replication.Request, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	again = q.Again()
	again.Keys = new(commands.Keys)
	if s, scans := q.To.(*scanReply); scans {
		s.aim(r.table.Load(), again)
	} else if err := r.routeOrWait(r.table.Load(), again); err != nil {
		return nil, err
	}
	q.RouteState = redirected{again}
	return again, nil
}

// routeToSuccessor returns a copy of a part of a round that cannot be repeated, for the route that
// has replaced its own. It returns nil for other requests, and if the partition's slots have changed.
func (r *slotRouter) routeToSuccessor(q *replication.Request) *replication.Request {
	part, is := q.To.(*spreadPart)
	if !is || !part.round.once {
		return nil
	}
	next := r.table.Load().find(part.at.ID)
	if next == nil || next.Assignment != part.at.Assignment {
		return nil
	}
	again := q.Again()
	again.Keys = new(commands.Keys)
	next.assign(again)
	return again
}

// KeysOf returns the keys of the command in q.
func KeysOf(q *replication.Request) []commands.Key {
	cmd, _ := q.Op.(*commands.Command)
	known, _ := q.Keys.(*commands.Keys)
	return known.Of(cmd, q.Args)
}

// MayWait reports whether a request may block on a key.
func MayWait(q *replication.Request) bool {
	cmd, _ := q.Op.(*commands.Command)
	return cmd != nil && cmd.MayBlock != nil && !q.InExec
}

// routeKeys routes a command that has keys.
func (r *slotRouter) routeKeys(t *table, q *replication.Request, cmd *commands.Command, keys []commands.Key) error {
	at := t.ofKey(q.Args[keys[0].Index])
	at.assign(q)
	for _, k := range keys[1:] {
		if t.ofKey(q.Args[k.Index]) == at {
			continue
		}
		switch {
		case cmd.Spread == nil || isPinned(q):
			return commands.ErrCrossSlot
		case cmd.Spread.InRounds():
			return r.routeInRounds(q, cmd, keys)
		}
		q.RouteState = r.spreadByKeys(t, q, cmd, keys)
		return nil
	}
	return nil
}

// routeExec routes a transaction. The keys of its commands and the keys that it watches must all be
// in one partition. A command that runs in all partitions is refused.
func (r *slotRouter) routeExec(t *table, q *replication.Request) error {
	known := false
	at := func(p *route) error {
		if known && p != q.RouteState {
			return commands.ErrCrossSlot
		}
		p.assign(q)
		known = true
		return nil
	}
	for _, c := range q.Exec {
		err := r.route(t, c)
		p, one := c.RouteState.(*route)
		c.SlotsVersion = 0 // only the transaction carries a slot version, not its commands
		if err != nil {
			return err
		}
		if !one {
			return commands.ErrCrossSlot
		}
		if cmd, _ := c.Op.(*commands.Command); len(KeysOf(c)) == 0 && !cmd.CoversDatabase { // a command without keys, or with wrong arguments
			continue
		}
		if err := at(p); err != nil {
			return err
		}
	}
	for _, w := range q.Watch {
		if err := at(t.ofSlot(r.sharding().Of(w.DB).Slot(w.Key))); err != nil {
			return err
		}
	}
	return nil
}

// sameRoute returns the route of the first request, and the number of leading requests that share it. p is nil if the first request is
// spread.
func sameRoute(qs []*replication.Request) (p *route, n int) {
	p, _ = qs[0].RouteState.(*route)
	for n = 1; n < len(qs); n++ {
		if other, _ := qs[n].RouteState.(*route); other != p {
			break
		}
	}
	return p, n
}

// ReadNow implements resp.Router. A spread request must be submitted.
func (r *slotRouter) ReadNow(qs []*replication.Request) (taken int, later bool) {
	for taken < len(qs) && !r.gate.closed.Load() {
		p, n := sameRoute(qs[taken:])
		if p == nil {
			break
		}
		end := taken + n
		n, later := p.readNow(qs[taken:end])
		taken += n
		if later || taken < end {
			return taken, later // stop here, so that no later read overtakes one that has yet to run
		}
	}
	return taken, false
}

// Submit implements resp.Router.
func (r *slotRouter) Submit(qs []*replication.Request) { r.pass(qs, Partition.Submit) }

// Queue implements resp.Router.
func (r *slotRouter) Queue(qs []*replication.Request) { r.pass(qs, Partition.Queue) }

// Help implements resp.Router. On a standalone node it lets the calling goroutine process the queued requests. Each partition makes
// one log entry of its requests, and these entries share a write and a sync. In a cluster it starts the next round.
func (r *slotRouter) Help() bool {
	if r.Rounds != nil {
		r.Rounds.Start()
	}
	return r.Solo != nil && r.Solo.Help()
}

// distribute passes each partition all its requests in one call, in order.
func (r *slotRouter) distribute(qs []*replication.Request, how func(Partition, []*replication.Request)) {
	if len(qs) == 0 {
		return
	}
	if p, n := sameRoute(qs); p != nil && n == len(qs) && p.dispatch(qs, how) {
		return
	}
	b := r.bins.Get().(*bins)
	for _, q := range qs {
		b.add(q)
	}
	b.dispatch(how)
	r.bins.Put(b)
}

// Busy implements resp.Router. In a cluster it returns false, because replication.Rounds batches the writes there.
func (r *slotRouter) Busy() bool { return r.Solo != nil && r.Solo.Busy() }

// follow returns the latest copy of q, since rerouting replaces a request with a copy, and that copy's RouteState.
func (r *slotRouter) follow(q *replication.Request) (*replication.Request, any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		copied, is := q.RouteState.(redirected)
		if !is {
			return q, q.RouteState
		}
		q = copied.to
	}
}

// Cancel implements resp.Router. It also cancels any copy of q that concurrent rerouting creates, which may have missed the first
// cancellation.
func (r *slotRouter) Cancel(q *replication.Request) {
	var done *replication.Request
	for last, w := r.follow(q); last != done; last, w = r.follow(last) {
		switch done = last; w := w.(type) {
		case *route:
			w.to().Cancel(last)
		case way:
			w.cancel()
		}
	}
}

// Unblock implements resp.Router.
func (r *slotRouter) Unblock(q *replication.Request, withError bool, done func(bool)) {
	q, w := r.follow(q)
	switch w := w.(type) {
	case *route:
		w.to().Unblock(q, withError, done)
	case way:
		w.unblock(withError, done)
	default: // it waits for its topics to be resolved
		done(false)
	}
}

// Waits implements resp.Router.
func (r *slotRouter) Waits(q *replication.Request) bool {
	q, w := r.follow(q)
	if p, one := w.(*route); one {
		return p.to().Waits(q)
	}
	several, routed := w.(way)
	return routed && several.waits()
}

// Stepwise implements resp.Router.
func (r *slotRouter) Stepwise(db int, key []byte) bool {
	p := r.routeOfKey(db, key)
	return p.paused.Load() || p.to().Stepwise(db, key)
}

func (r *slotRouter) routeOfKey(db int, key []byte) *route {
	return r.table.Load().ofSlot(r.sharding().Of(db).Slot(key))
}

// Full implements resp.Router.
func (r *slotRouter) Full() bool { return r.IsFull() }

// PartitionOf implements Router.
func (r *slotRouter) PartitionOf(slot uint16) replication.PartitionID {
	return r.table.Load().ofSlot(slot).ID
}

// Surplus implements Router.
func (r *slotRouter) Surplus() int { return r.waiting.surplus() }

// way is the interface of Request.RouteState for a request that is not routed directly to one partition, such as one that is split
// into a request per partition.
type way interface {
	addTo(*bins)
	cancel()
	unblock(withError bool, done func(bool))
	waits() bool
}
