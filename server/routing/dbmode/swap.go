package dbmode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

const (
	// holdSwapsFor is how long a node rejects SWAPDB for a change that has not reached partition 0.
	holdSwapsFor = 10 * time.Second
	// drainSwapsWithin is how long a change waits for a running SWAPDB.
	drainSwapsWithin = 2 * time.Second
)

var errSwapRunning = fmt.Errorf("TRYAGAIN %w (SWAPDB): repeat the command", rpc.ErrConflict)

// swaps tracks the SWAPDB commands of this node's clients, by database (invariant 5).
type swaps struct {
	mu      sync.Mutex // guards the fields below
	running map[int]int
	held    map[int]hold
}

// hold rejects SWAPDB until the database has a mode after version, or the deadline has passed.
type hold struct {
	version  uint64
	deadline time.Time
}

// BeginSwap returns an error if the mode of a database is changing. Otherwise no change begins until end is called.
func (c *Coordinator) BeginSwap(db int) (end func(), err error) {
	s := &c.swaps
	s.mu.Lock()
	defer s.mu.Unlock()
	mode, h := c.node.Sharding().Of(db), s.held[db]
	if mode.Changing() || mode.Version <= h.version && time.Now().Before(h.deadline) {
		return nil, commands.ErrModeChanging
	}
	s.running[db]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.running[db]--
	}, nil
}

// drain rejects new swaps of a database whose mode has the given version, and waits for the running ones.
func (s *swaps) drain(ctx context.Context, db int, version uint64) error {
	s.mu.Lock()
	s.held[db] = hold{max(version, s.held[db].version), time.Now().Add(holdSwapsFor)}
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, drainSwapsWithin)
	defer cancel()
	drained := func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.running[db] == 0
	}
	if syncx.Until(ctx, time.Millisecond, drained) != nil {
		return errSwapRunning
	}
	return nil
}

// drainSwaps runs drain on all nodes that respond.
func (c *Coordinator) drainSwaps(ctx context.Context, db int, version uint64) error {
	if c.peers == nil {
		return c.swaps.drain(ctx, db, version)
	}
	q := versionRequest{DB: uint16(db), Version: version, DrainSwaps: true}
	for _, result := range awaitVersion.All(ctx, c.peers, c.node.UpNodes(), q) {
		if errors.Is(result.Err, rpc.ErrConflict) {
			return errSwapRunning
		}
	}
	return nil
}
