package replication

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/replication/raftshim"
)

// Partition is one Raft group with its state machine, on this node.
type Partition struct {
	Options
	Sessions *Sessions
	Follower *Follower

	applier    applier
	timeouts   timeouts
	leadership leadership
	standalone standalone

	state  state
	group  group
	stores Stores // as passed to Start; never changed afterwards

	// The write path.
	queue    queue
	proposer proposer
	outbox   outbox
	round    *RoundMember

	// Reads and blocked requests.
	reader      reader
	readIndexer readIndexer
	waits       waits

	// Leadership and replication.
	term        term
	leaderCheck leaderCheck
	transfer    transfer
	shim        *raftshim.Shim
	space       logSpace

	maintenance maintenance
	comparison  comparison
	skipper     skipper

	follows atomic.Bool   // the partition is a standby that applies another cluster's log
	fresh   bool          // the log was empty when Start or Ready returned
	ready   atomic.Bool   // this replica has applied all that was acknowledged before its start
	stop    chan struct{} // closed by Stop
	ending  chan struct{} // closed by End
	endOnce sync.Once
	watched sync.WaitGroup
}

// New returns an idle partition. Open or Start opens it, and Run drives it.
func New(sm StateMachine, o Options) *Partition {
	p := &Partition{Options: o.withDefaults(), stop: make(chan struct{}), ending: make(chan struct{})}
	p.state.init(sm, NewClock(p.Wall, p.Suspended, p.Skew), p.Knows, p.Logger)
	p.connect()
	return p
}

// Submit queues requests to run in order. It does not retain the slice, and never blocks.
func (p *Partition) Submit(reqs []*Request) {
	p.state.prepareTransactions(reqs)
	p.queue.add(reqs)
}

// Queue is like Submit, but may wake no goroutine. To run the requests, the caller must next call Help on a standalone node, and
// Rounds.Start in a cluster.
func (p *Partition) Queue(reqs []*Request) {
	p.state.prepareTransactions(reqs)
	switch {
	case p.Solo != nil:
		p.queue.put(reqs)
	case p.Rounds != nil && reqs[0].logged():
		p.queue.put(reqs)
		p.round.Join(Count(reqs))
	default:
		p.queue.add(reqs)
	}
}

// Help runs the queued requests on the caller's goroutine, if possible. See Solo.Help.
func (p *Partition) Help() bool { return p.Solo != nil && p.Solo.Help() }

// Busy reports whether the limit of in-flight entries is reached. Requests submitted now are proposed when one of those entries is
// applied. If Busy returns true, Flush is called after that.
func (p *Partition) Busy() bool {
	if p.Solo != nil {
		return p.Solo.Busy()
	}
	return p.proposer.full()
}

// SubmitInternal submits an internal command of the node. Its reply is filled as for any request.
func (p *Partition) SubmitInternal(r *Request) {
	r.Kind = Internal
	p.queue.addInternal(r)
}

// Backlog returns the size of the requests that wait to be proposed, in bytes.
func (p *Partition) Backlog() int64 { return p.queue.size() }

// Forwarded returns how many requests this replica has sent to the partition's leader on another node.
func (p *Partition) Forwarded() uint64 { return p.proposer.forwarded.Load() }

// ReadNow runs reads on the caller's goroutine and fills their replies, as long as it can read the state without blocking. It returns
// how many requests it has taken; the caller must submit the rest. later is true if some of the taken reads were deferred to another
// goroutine. Only the last request may block on a key.
func (p *Partition) ReadNow(reqs []*Request) (taken int, later bool) {
	return p.readIndexer.readNow(reqs)
}

// View returns a point-in-time view of the state, which can be read while the state continues to change.
func (p *Partition) View() View { return p.state.view() }

// TryView is like View, but returns nil instead of waiting for a command.
func (p *Partition) TryView() View { return p.state.tryView() }

// Inspect calls fn with the state machine under the partition's read lock.
func (p *Partition) Inspect(fn func(StateMachine, int64)) {
	p.state.mu.RLock()
	defer p.state.mu.RUnlock()
	fn(p.state.machine, p.state.now())
}

// Applied returns the index of the last applied entry.
func (p *Partition) Applied() uint64 { return p.state.published.Load() }

// Blocked counts the requests that are blocked on a key.
func (p *Partition) Blocked() Blocked { return p.waits.count() }

// Cancel ends the wait of a request whose client has disconnected. The request is no longer served, unless it is already in flight.
// Its reply is filled as for any request. Cancel has no effect on a request that is not blocked.
func (p *Partition) Cancel(r *Request) { p.waits.cancel(r) }

// Unblock ends the wait of a request as CLIENT UNBLOCK does. done is called once,
// with whether the request was waiting.
func (p *Partition) Unblock(r *Request, withError bool, done func(bool)) {
	p.waits.unblock(r, withError, done)
}

// Waits reports whether a request is still blocked: it has not been served, timed out, canceled or unblocked.
func (p *Partition) Waits(r *Request) bool { return p.waits.has(r) }

// Stepwise is Keyed.Stepwise. It does not wait for the state's lock, and may return true instead.
func (p *Partition) Stepwise(db int, key []byte) bool {
	s := &p.state
	if s.keyed == nil || !s.keyed.AnyStepwise() {
		return false
	}
	if !s.mu.TryRLock() {
		return true
	}
	defer s.mu.RUnlock()
	return s.keyed.Stepwise(db, key)
}

// Members returns the nodes with a replica, according to the newest configuration in this replica's log. That configuration may be
// uncommitted, and may be lost if the leader fails.
func (p *Partition) Members() ([]Member, error) { return p.group.members() }

// CommittedMembers returns the nodes with a replica, according to the newest configuration that this replica knows to be committed. It
// is initially empty. The caller must not modify the slice.
func (p *Partition) CommittedMembers() []Member { return p.group.committed() }

// LastIndex returns the index of the last entry in this replica's log, or 0 until Open has read the log.
func (p *Partition) LastIndex() uint64 {
	if !p.group.opened.Load() {
		return 0
	}
	return p.group.raft.LastIndex()
}

// CommitIndex returns this replica's commit index, or 0 until Open has read the log.
func (p *Partition) CommitIndex() uint64 {
	if !p.group.opened.Load() {
		return 0
	}
	return p.group.raft.CommitIndex()
}

// CheckMaintenance must be called when Options.Held returns false again. The partition then runs any maintenance and waiter polls that are
// due.
func (p *Partition) CheckMaintenance() {
	p.waits.pollNow()
	const atOnce = 1
	p.maintenance.changed(atOnce)
}

// End signals that Stop will follow. It aborts any snapshot in progress, whose contents are still in the log, and the calls
// that wait for Raft.
func (p *Partition) End() { p.endOnce.Do(func() { close(p.ending) }) }

// Differing returns how many replicas differed from the majority in the latest comparison of their states.
func (p *Partition) Differing() int { return p.comparison.differing() }

// Run drives the partition until ctx is canceled. It proposes submitted requests, except on a standalone node, where Solo does that.
// It also runs maintenance and polls blocked requests when they are due. Open must have returned.
func (p *Partition) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { p.maintenance.run(ctx) })
	wg.Go(func() { p.waits.runPolls(ctx) })
	wg.Go(func() { p.readIndexer.loop(ctx) })
	if p.Send != nil && p.ID != Meta {
		wg.Go(func() { p.comparison.run(ctx) })
	}
	if p.Send != nil { // a standalone node needs no timeouts: it applies what it has accepted, or exits
		wg.Go(func() { p.timeouts.run(ctx) })
	}
	var err error
	if p.Solo == nil {
		err = p.proposer.propose(ctx)
	}
	wg.Wait()
	return err
}

// emit passes a request's notifications to Options.Emit, except during startup, when the log is being replayed (invariant 6).
func (p *Partition) emit(to Replier, caused any) {
	if caused != nil && p.Emit != nil && (p.ready.Load() || broken.Is(broken.ReplayNotSilent)) {
		p.Emit(to, caused)
	}
}
