package raftshim

import (
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/syncx"
)

// After each failed append to a follower, hashicorp/raft doubles its backoff, up to ten seconds, and ignores all events meanwhile. A
// node that returns after a long absence would get no entries for another ten seconds, and a quorum that needs it could not commit. An
// append to a disconnected node therefore blocks until the link is up, instead of failing.

// Links tracks which of the other replicas' nodes are reachable.
type Links struct {
	broken    syncx.Signal // the link to some node has gone down, or a node was sidelined
	sidelined atomic.Pointer[[]uint64]

	mu        sync.Mutex // guards the fields below
	up        map[uint64]bool
	changed   chan struct{} // closed and replaced to wake the callers of wait
	stopped   bool
	preferred []uint64 // see YieldTo
}

// Init must be called before any other method.
func (l *Links) Init() {
	l.broken = syncx.NewSignal()
	l.up = make(map[uint64]bool)
	l.changed = make(chan struct{})
}

// Set records whether a node is reachable.
func (l *Links) Set(node uint64, up bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.up[node] = up
	if !up {
		l.broken.Notify()
	}
	l.wakeLocked()
}

// Wake makes the callers of wait recheck whether they still need a link.
func (l *Links) Wake() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wakeLocked()
}

// nextChange returns a channel that is closed by the next call of Set, Wake or stop, or change by YieldTo.
func (l *Links) nextChange() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

func (l *Links) wakeLocked() {
	close(l.changed)
	l.changed = make(chan struct{})
}

// stop unblocks all current and future calls of wait.
func (l *Links) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopped = true
	l.wakeLocked()
}

// Reaches reports whether the link to a node is up, and the node is not sidelined.
func (l *Links) Reaches(node uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.up[node] && !l.Sidelined(node)
}

// wait blocks until there is a link to the node or needed returns false.
func (l *Links) wait(node uint64, needed func() bool) {
	for {
		l.mu.Lock()
		over, changed := l.stopped || l.up[node], l.changed
		l.mu.Unlock()
		if over || !needed() {
			return
		}
		<-changed
	}
}

// awaitLink waits for the link to a follower before this leader appends to it. Heartbeats do not wait: their failure is how a leader
// detects that it is isolated, and Raft's backoff between heartbeats is short.
func (sh *Shim) awaitLink(to raft.ServerID, term uint64) {
	if node, ok := NodeOf(to); ok {
		sh.opts.Links.wait(node, func() bool { return sh.replica.Leads(node, term) })
	}
}
