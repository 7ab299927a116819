package broadcast

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

const (
	// maxPause is how long a node holds back requests for a coordinator that may have failed.
	maxPause = 3 * time.Second
	// drainWithin is how long a coordinator waits for the earlier requests of a node.
	drainWithin = time.Second
	// resumeWithin is how long a coordinator waits for the nodes to resume if one has not confirmed the pause.
	resumeWithin = 100 * time.Millisecond
)

// pauseRequests makes a node hold back its requests, and returns once the earlier ones have their replies.
var pauseRequests = rpc.Method[pauseRequest, rpc.None]{Name: "broadcast.Pause", Timeout: drainWithin, Stage: rpc.Joined}

type pauseRequest struct {
	Token  uint64 `json:"token"` // so that a late request does not end a later pause
	Resume bool   `json:"resume,omitempty"`
}

// pause is the last pause of this node.
type pause struct {
	mu    sync.Mutex // guards the fields below
	token uint64
	timer *time.Timer
}

// pauseAll pauses the nodes that respond.
func (c *Coordinator) pauseAll(ctx context.Context) (resume func()) {
	token := rand.Uint64()
	within := drainWithin
	if !c.sendToAll(ctx, pauseRequest{Token: token}, within) {
		within = resumeWithin
	}
	return func() { c.sendToAll(ctx, pauseRequest{Token: token, Resume: true}, within) }
}

// sendToAll reports whether all nodes have responded in time.
func (c *Coordinator) sendToAll(ctx context.Context, q pauseRequest, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	if c.peers == nil {
		_, err := c.handlePause(ctx, mesh.Identity{}, q)
		return err == nil
	}
	results := pauseRequests.All(ctx, c.peers, c.node.UpNodes(), q)
	return !slices.ContainsFunc(results, func(r rpc.Result[rpc.None]) bool { return r.Err != nil })
}

func (c *Coordinator) handlePause(ctx context.Context, _ mesh.Identity, q pauseRequest) (rpc.None, error) {
	if q.Resume {
		c.resume(q.Token)
		return rpc.None{}, nil
	}
	p := &c.pause
	p.mu.Lock()
	p.token, p.timer = q.Token, time.AfterFunc(maxPause, func() { c.resume(q.Token) })
	c.node.Pause()
	p.mu.Unlock()
	c.node.Drain(ctx)
	return rpc.None{}, nil
}

func (c *Coordinator) resume(token uint64) {
	p := &c.pause
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.token == token && !c.Stopped() {
		p.timer.Stop()
		c.node.Resume()
	}
}
