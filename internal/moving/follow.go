package moving

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// Follower copies a running Redis into an empty node, and then runs there each command that changes the Redis.
type Follower struct {
	old      *Old
	asked    *asked
	node     *Loader
	tell     func(string)
	fenced   atomic.Bool
	rounds   atomic.Int32 // of settling, that Prepare has asked for and that are not over
	leaveOut bool

	mu      sync.Mutex // covers what follows
	replica *replica
	inStep  bool           // the node has come up with the Redis
	again   map[dbKey]bool // keys to copy again when nothing changes any more, as the node may have another value
	groups  map[dbKey]bool // streams in whose groups something was claimed
	behind  Behind
	copying *copying // nil: Run has not begun
}

// dbKey is a key of a database.
type dbKey struct {
	database int
	key      string
}

// Follow connects to the Redis. The node must be empty. The caller must call Close. tell gets messages for people. Without leaveOut,
// a key that can't come along ends the copying.
func Follow(ctx context.Context, old *Old, node *Loader, leaveOut bool, tell func(string)) (*Follower, error) {
	switch keys, err := node.Keys(); {
	case err != nil:
		return nil, err
	case keys > 0:
		return nil, errNotEmpty
	}
	asked, err := old.connect(ctx)
	if err != nil {
		return nil, err
	}
	if err := asked.hasAll(); err != nil {
		return nil, errors.Join(err, asked.close())
	}
	return &Follower{old: old, node: node, leaveOut: leaveOut, tell: tell, asked: asked}, nil
}

// Close ends the connection to the Redis for ordinary commands.
func (f *Follower) Close() error { return f.asked.close() }

// Run copies and follows until the end that Fence sets, or until ctx ends. When the Redis no longer knows what it has sent during a
// broken link, Run empties the node and begins again. It gives up when the node did not come up with the Redis in three tries.
func (f *Follower) Run(ctx context.Context) error {
	const most = 3
	for tries := 1; ; tries++ {
		err := f.once(ctx)
		if f.State().InStep {
			tries = 0
		}
		if !errors.Is(err, errAnew) || f.fenced.Load() || tries == most {
			return err
		}
		f.tell(err.Error())
		if err := f.node.empty(); err != nil {
			return err
		}
	}
}

// empty removes all keys of a node that had none when the import began.
func (l *Loader) empty() error { return l.ask(func(any) error { return nil }, "FLUSHALL") }

func (f *Follower) once(ctx context.Context) error {
	receiving, stop := context.WithCancel(ctx)
	spool := newSpool()
	r := &replica{old: f.old, tell: f.tell, to: spool}
	spool.idle = func() { f.idle(r) }
	c := &copying{began: time.Now(), position: &position{ReadCloser: spool, node: f.node.pipeline}}
	f.mu.Lock()
	f.copying = c
	f.replica, f.inStep, f.again, f.groups, f.behind = r, false, map[dbKey]bool{}, map[dbKey]bool{}, Behind{}
	f.mu.Unlock()
	var received sync.WaitGroup
	received.Go(func() { r.run(receiving) })
	err := f.node.loadAll([]Part{{f.old.Name, func() (io.ReadCloser, error) { return c.position, nil }}}, c.counting(f.hooks()))
	stop()
	received.Wait()
	return err
}

// idle sends what waits in a buffer, as nothing more comes for the moment.
func (f *Follower) idle(r *replica) {
	_ = f.node.conn.Flush() // the next command reports an error
	if r.snapshot.Load() == 0 {
		return
	}
	if f.rounds.Load() > 0 {
		if err := f.node.settleEarly(); err != nil {
			r.to.fail(err)
			return
		}
		f.rounds.Add(-1)
		r.to.nudge()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.inStep = true
}

// Prepare has Run do what need not wait for the fence. The node is not in step until that is done. Fence must follow soon.
func (f *Follower) Prepare() {
	f.rounds.Store(3) // each has the keys that were written during the one before
	f.mu.Lock()
	defer f.mu.Unlock()
	f.replica.to.nudge()
}

// State is how far a Follower is.
type State struct {
	Sent    int64 // bytes that the Redis has sent
	Waiting int64 // bytes of them that the node has still to take
	InStep  bool  // the node has once had all, and is not being prepared
}

// maxWaiting is how many bytes may wait for a node that is in step.
const maxWaiting = 1 << 20

// Near reports whether the node has nearly all that the Redis has sent.
func (s State) Near() bool { return s.InStep && s.Waiting < maxWaiting }

// State returns how far the copying is.
func (f *Follower) State() State {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.replica == nil {
		return State{}
	}
	sent, waiting := f.replica.to.sizes()
	return State{sent, waiting, f.inStep && f.rounds.Load() == 0}
}
