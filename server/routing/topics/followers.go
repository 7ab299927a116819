package topics

import (
	"slices"
	"sync"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// A blocked XREAD reads a topic some rounds after an entry has woken it, so a pipelined XTRIM or DEL could
// remove the entry first. Those commands therefore make this node's readers look for entries, and wait for them.

// follower is an XREAD with BLOCK.
type follower struct {
	asked   chan chan struct{} // receives a channel to close after the next read
	left    chan struct{}      // closed when the XREAD ends
	pending chan struct{}      // the one that was received; nil if there is none
}

// followers is the set of a topic's followers.
type followers struct{ all sync.Map }

func (fs *followers) any() bool {
	for range fs.all.Range {
		return true
	}
	return false
}

// follow registers a reading with its topics until leave is called.
func (r *reading) follow() (leave func()) {
	r.follower = follower{asked: make(chan chan struct{}), left: make(chan struct{})}
	topics := slices.DeleteFunc(slices.Clone(r.call.topics), func(t *resolved) bool { return t == nil })
	for _, t := range topics {
		t.followers.all.Store(&r.follower, nil)
	}
	return func() {
		for _, t := range topics {
			t.followers.all.Delete(&r.follower)
		}
		close(r.left)
	}
}

// confirm is called after a read that has found nothing. It reports whether a command has asked for it.
func (f *follower) confirm() bool {
	if f.pending == nil {
		return false
	}
	close(f.pending)
	f.pending = nil
	return true
}

// recheck returns once the follower has ended, or has found nothing in a read that began after the call.
func (f *follower) recheck() {
	done := make(chan struct{})
	select {
	case f.asked <- done:
	case <-f.left:
	}
	select {
	case <-done:
	case <-f.left:
	}
}

// awaitedFollowers returns the topics whose followers a command must wait for.
func (r *Router) awaitedFollowers(q *replication.Request, known *catalogVersion) []*resolved {
	cmd, _ := q.Op.(*commands.Command)
	if h := r.handlers[cmd]; h == nil || !h.empties || inMulti(q) || cmd.KeepsEntries(q.Args) {
		return nil
	}
	return slices.DeleteFunc(known.topicsOf(q, nil), func(t *resolved) bool { return t == nil || !t.followers.any() })
}

// awaitFollowers is called when all earlier commands of the connection are answered.
func awaitFollowers(c *call) {
	var asking sync.WaitGroup
	for _, t := range c.router.awaitedFollowers(c.original(), c.router.catalog.current.Load()) {
		for f := range t.followers.all.Range {
			asking.Go(f.(*follower).recheck)
		}
	}
	asking.Wait()
}
