package redisimport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/syncx"
)

// Follower copies a running Redis into an empty node, follows its writes, and switches over on request.
type Follower struct {
	node     *Node
	leaveOut bool
	notify   func(string)
	topology *topology
	fences   fences

	requestOnce sync.Once
	requested   chan struct{} // closed by Switch
	fenced      atomic.Bool

	mu        sync.Mutex // guards the fields below
	attempt   *attempt   // nil until Run has started
	crossSlot Skipped
}

// attempt is one attempt to copy all masters.
type attempt struct {
	topology *topology
	shards   []*shard
	began    time.Time
	cancel   context.CancelCauseFunc
	compared atomic.Bool // all keys have been compared once

	// Follower.mu guards the fields below.
	took   time.Duration // time until the node had loaded all snapshots; 0 until then
	probes probes
}

// Follow checks that the source can be imported into the node, but writes nothing yet. notify receives messages for the operator.
// Unless leaveOut is set, a key that can't be imported aborts the import.
func Follow(ctx context.Context, source *Source, node *Node, leaveOut bool, notify func(string)) (*Follower, error) {
	if err := node.CheckEmpty(); err != nil {
		return nil, err
	}
	t, err := source.discover(ctx)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source.Name, err)
	}
	warnings, err := t.preflight(ctx, node.Limits)
	if err != nil {
		return nil, err
	}
	for _, warning := range warnings {
		notify(warning)
	}
	return &Follower{node: node, leaveOut: leaveOut, notify: notify, topology: t, requested: make(chan struct{}), crossSlot: Skipped{}}, nil
}

// Switch makes Run switch over as soon as all keys are compared. It is safe for concurrent use.
func (f *Follower) Switch() { f.requestOnce.Do(func() { close(f.requested) }) }

// Fenced reports whether the import may have configured the Redis to reject writes.
func (f *Follower) Fenced() bool { return f.fenced.Load() }

// Run copies the data, follows the writes and switches over. It calls fencing just before the Redis starts to reject writes. After a
// failover or a gap in the replication stream it empties the node and starts over, up to three times in a row. If Run fails, the Redis
// accepts writes.
func (f *Follower) Run(ctx context.Context, fencing func()) (*Outcome, error) {
	const maxTries = 3
	for tries := 1; ; tries++ {
		outcome, err := f.try(ctx, fencing)
		if err == nil {
			return outcome, nil
		}
		if f.State().Verified {
			tries = 0
		}
		if errors.Is(err, errRestart) && !f.Fenced() && tries < maxTries {
			f.notify("Restarting: " + err.Error() + ".")
			err = f.restart(ctx)
		}
		if err != nil {
			return nil, f.abort(ctx, err)
		}
	}
}

// restart rediscovers the masters, and empties the node.
func (f *Follower) restart(ctx context.Context) error {
	const failoverTimeout = time.Minute
	lastMessage := ""
	for began := time.Now(); ; syncx.Sleep(ctx, 200*time.Millisecond) {
		t, err := f.topology.refresh(ctx)
		if err == nil {
			_, err = t.preflight(ctx, f.node.Limits)
		}
		switch {
		case err == nil:
			f.topology = t
			return f.resetNode(ctx)
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case f.topology.deployment == standalone, time.Since(began) > failoverTimeout:
			return err
		case err.Error() != lastMessage:
			lastMessage = err.Error()
			f.notify("Waiting: " + lastMessage + ".")
		}
	}
}

// abort makes the Redis accept writes again, and cleans up the node. It returns cause, annotated with the resulting state of both
// servers.
func (f *Follower) abort(ctx context.Context, cause error) error {
	if err := f.fences.lift(ctx); err != nil {
		cause = fmt.Errorf("%w; the source may still reject writes (%v): run --undo-fence", cause, err)
	} else {
		f.fenced.Store(false)
		cause = fmt.Errorf("%w; the source still accepts writes, so nothing has changed for its clients", cause)
	}
	if ctx.Err() != nil || errors.Is(cause, errLost) {
		return f.node.keep(cause)
	}
	return f.node.rollBack(cause)
}

// try makes one attempt to copy, compare and follow all masters, and to switch over.
func (f *Follower) try(ctx context.Context, fencing func()) (*Outcome, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	a := &attempt{topology: f.topology, began: time.Now(), cancel: cancel}
	var background sync.WaitGroup
	defer func() {
		cancel(nil)
		background.Wait()
		for _, s := range a.shards {
			s.close()
		}
	}()
	for _, m := range a.topology.masters {
		node, err := f.node.openForReplay(m.owns)
		if err != nil {
			return nil, err
		}
		s := newShard(f, m, node)
		a.shards = append(a.shards, s)
		background.Go(func() { s.replica.run(ctx) })
	}
	f.mu.Lock()
	f.attempt = a
	f.mu.Unlock()
	if a.topology.deployment != standalone {
		background.Go(func() { a.watchTopology(ctx) })
	}
	var memory atomic.Int64
	if err := a.each(ctx, func(s *shard) error { return s.load(ctx, &memory) }); err != nil {
		return nil, err
	}
	if _, err := a.libraries(ctx); err != nil {
		return nil, err
	}
	a.compared.Store(true)
	if err := a.each(ctx, func(s *shard) error { return s.follow(ctx, f.requested) }); err != nil {
		return nil, err
	}
	if err := a.prepare(ctx); err != nil {
		return nil, err
	}
	fencing()
	return f.switchOver(ctx, a)
}

// each calls phase concurrently for every shard (one per Redis master). The first error cancels the attempt.
func (a *attempt) each(ctx context.Context, phase func(*shard) error) error {
	var running sync.WaitGroup
	for _, s := range a.shards {
		running.Go(func() {
			if err := phase(s); err != nil {
				a.cancel(fmt.Errorf("%s: %w", s.master, err))
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

// watchTopology polls the source's masters, and cancels the attempt when they change. Polling is needed because a master that is down
// or unreachable can't report that it was replaced.
func (a *attempt) watchTopology(ctx context.Context) {
	for ctx.Err() == nil {
		syncx.Sleep(ctx, time.Second)
		if err := a.checkTopology(ctx); errors.Is(err, errRestart) {
			a.cancel(err)
		}
	}
}

func (a *attempt) checkTopology(ctx context.Context) error {
	current, err := a.topology.refresh(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("ask %s for the current masters: %w", a.topology.seeds[0], err)
	case !current.equal(a.topology):
		return fmt.Errorf("%w because the masters or their slots have changed", errRestart)
	}
	return nil
}

func (f *Follower) recordCrossSlot(c command) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.crossSlot) == 0 {
		f.notify(fmt.Sprintf("Warning: a client runs %s on %.80q with keys in different partitions. After the cutover, the node rejects this with CROSSSLOT, "+
			"unless the keys share a hash tag or their database is unsharded.", c.name, c.firstKey()))
	}
	f.crossSlot.addCommand(c)
}

// State is the progress of a Follower.
type State struct {
	Sent     int64 // bytes received from the masters
	Waiting  int64 // received bytes that the node has not stored yet
	Compared int64 // key comparisons so far
	Verified bool  // all keys have been compared once in the current attempt
}

// maxWaiting is the backlog in bytes below which the node counts as caught up.
const maxWaiting = 1 << 20

// CaughtUp reports whether the node has been compared with the Redis and has nearly caught up with it.
func (s State) CaughtUp() bool { return s.Verified && s.Waiting < maxWaiting }

// State returns the progress.
func (f *Follower) State() (state State) {
	a := f.current()
	if a == nil {
		return state
	}
	state.Verified = a.compared.Load()
	for _, s := range a.shards {
		sent, read := s.replica.to.sizes()
		if s.loaded.Load() {
			read = s.replica.snapshot.Load() + s.replica.applied.Load()
		}
		state.Sent += sent
		state.Waiting += max(sent-read, 0)
		state.Compared += s.verifier.compared.Load()
	}
	return state
}

func (f *Follower) current() *attempt {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.attempt
}

// libraries returns the function libraries of all masters, or nil if a master rejects FUNCTION LIST.
func (a *attempt) libraries(ctx context.Context) (libraries, error) {
	all := libraries{}
	for _, s := range a.shards {
		list := redis.NewFunctionListCmd(ctx, "FUNCTION", "LIST", "WITHCODE")
		s.source.process(ctx, list)
		own, err := librariesOf(list)
		if redisconn.IsReply(err) {
			return nil, nil
		}
		for source := range maps.Values(own) {
			err = errors.Join(err, all.add(source))
		}
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}
