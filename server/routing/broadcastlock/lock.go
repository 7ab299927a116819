package broadcastlock

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

const (
	leaseTime  = 6 * time.Second
	renewEvery = time.Second
	// releaseWait is how long unlock waits for the release, which a silent node delays.
	releaseWait = 100 * time.Millisecond
	// The backoff after a refusal is random, up to minBackoff plus the duration of backoffCalls calls.
	minBackoff   = 5 * time.Millisecond
	backoffCalls = 4
	maxBackoff   = time.Second
)

// request asks for the lease, renews it, or releases it. The response tells whether it is granted.
type request struct {
	Attempt uint64 `json:"attempt"` // so that a late release does not end a later lease
	Release bool   `json:"release,omitempty"`
}

var requestLease = rpc.Method[request, bool]{Name: "broadcastlock.Request", Timeout: time.Second}

// Lock is one node's part of the lock.
type Lock struct {
	// call sends a request to all nodes that are up, including this one.
	call      func(context.Context, request) []rpc.Result[bool]
	contended atomic.Bool // this node has refused another since its own last turn

	turn    syncx.Mutex // queues this node's commands, and guards the next two fields
	attempt uint64
	backoff time.Duration

	mu      sync.Mutex // guards the lease that this node has granted
	holder  uint64
	granted uint64 // the holder's attempt
	until   time.Time
}

// New returns the lock of a node. It must be called before the mesh runs.
func New(peers *rpc.Peers, upNodes func() []uint64) *Lock {
	l := &Lock{turn: syncx.NewMutex(), call: func(ctx context.Context, r request) []rpc.Result[bool] {
		return requestLease.All(ctx, peers, upNodes(), r)
	}}
	requestLease.Handle(peers, l.answer)
	return l
}

func (l *Lock) answer(_ context.Context, from mesh.Identity, r request) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case r.Release:
		if l.holder == from.Node && l.granted == r.Attempt {
			l.until = time.Time{}
		}
	case l.holder != from.Node && time.Now().Before(l.until):
		l.contended.Store(true)
	default:
		l.holder, l.granted, l.until = from.Node, r.Attempt, time.Now().Add(leaseTime)
		return true, nil
	}
	return false, nil
}

// Acquire blocks until this node holds the lock, or ctx ends. unlock reports whether the node has held
// it without interruption.
func (l *Lock) Acquire(ctx context.Context) (unlock func() (held bool), err error) {
	if broken.Is(broken.UnorderedBroadcasts) {
		return func() bool { return true }, nil
	}
	if err := l.turn.LockContext(ctx); err != nil {
		return nil, err
	}
	if l.contended.Swap(false) {
		syncx.Sleep(ctx, l.backoff) // or a busy node would starve the others
	}
	for ctx.Err() == nil {
		l.attempt++
		asked := time.Now()
		granted, refused := l.ask(ctx)
		l.backoff = min(minBackoff+backoffCalls*time.Since(asked), maxBackoff)
		if granted && !refused {
			return l.hold(asked), nil
		}
		l.release()
		syncx.Sleep(ctx, rand.N(l.backoff))
	}
	l.turn.Unlock()
	return nil, ctx.Err()
}

// ask reports whether most nodes have granted the lease, and whether any has refused it.
func (l *Lock) ask(ctx context.Context) (granted, refused bool) {
	results, grants := l.call(ctx, request{Attempt: l.attempt}), 0
	for _, r := range results {
		if r.Value {
			grants++
		} else if r.Err == nil {
			refused = true
		}
	}
	return grants > len(results)/2, refused
}

func (l *Lock) release() { l.call(context.Background(), request{Attempt: l.attempt, Release: true}) }

// hold renews the lease until unlock is called.
func (l *Lock) hold(granted time.Time) (unlock func() bool) {
	var renewed atomic.Pointer[time.Time]
	renewed.Store(&granted)
	isHeld := func() bool { return time.Since(*renewed.Load()) < leaseTime }
	ctx, stop := context.WithCancel(context.Background())
	released := make(chan struct{})
	go func() {
		defer close(released)
		defer l.turn.Unlock()
		defer l.release()
		for syncx.Sleep(ctx, renewEvery) {
			asked := time.Now()
			// Not canceled, or the request could arrive after the release.
			if granted, _ := l.ask(context.Background()); granted && isHeld() {
				renewed.Store(&asked)
			}
		}
	}()
	return func() bool {
		held := isHeld()
		stop()
		select {
		case <-released:
		case <-time.After(releaseWait):
		}
		return held
	}
}
