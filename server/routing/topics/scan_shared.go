package topics

import (
	"slices"
	"sync"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
)

// sharedScans holds the scans of a topic that are in progress. A new entry wakes all followers at the
// same position, and one of them raises the floors and reads for all.
type sharedScans struct {
	mu      sync.Mutex
	running map[scan]*sharedScan
}

type sharedScan struct {
	began uint64        // Router.clock
	done  chan struct{} // closed by its runner, once the result is set
	page  merge.Page
	err   error
}

// share is like run, but uses the result of an equal scan that has begun after the call.
func (s scan) share(c *call, t *resolved, known extent) (merge.Page, error) {
	if c.began == 0 {
		return s.run(c, t, known)
	}
	shared, runs := t.scans.join(s, c)
	if runs {
		shared.page, shared.err = s.run(c, t, known)
		t.scans.finish(s, shared)
	}
	<-shared.done
	if !runs && shared.err != nil && failureOf(shared.err).outcome == replication.Dropped {
		return s.run(c, t, known)
	}
	return merge.Page{Entries: slices.Clone(shared.page.Entries), Next: shared.page.Next}, shared.err
}

func (ss *sharedScans) join(s scan, c *call) (shared *sharedScan, runs bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if shared := ss.running[s]; shared != nil && shared.began > c.began {
		return shared, false
	}
	if ss.running == nil {
		ss.running = map[scan]*sharedScan{}
	}
	shared = &sharedScan{began: c.router.clock.Add(1), done: make(chan struct{})}
	ss.running[s] = shared
	return shared, true
}

func (ss *sharedScans) finish(s scan, shared *sharedScan) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.running[s] == shared {
		delete(ss.running, s)
	}
	close(shared.done)
}
