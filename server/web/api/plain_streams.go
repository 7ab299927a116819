package api

import (
	"sync"
	"time"
)

// plainStreams is emptied after plainFor, and when it has maxPlain elements.
const (
	plainFor = 10 * time.Second
	maxPlain = 4096
)

// plainStreams caches which streams are not topics, so that a batch for them rarely costs an extra read. Topics are not cached: a stale
// result would split a batch that must be atomic.
type plainStreams struct {
	mu      sync.Mutex
	known   map[streamOfCaller]bool
	expires time.Time
}

// streamOfCaller includes the caller, because a topic counts as plain for a user who may not run XQ.LAYOUT.
type streamOfCaller struct {
	caller callerKey
	stream string
}

func (p *plainStreams) has(s streamOfCaller, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.known[s] && now.Before(p.expires)
}

func (p *plainStreams) add(s streamOfCaller, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !now.Before(p.expires) || len(p.known) >= maxPlain {
		p.known = map[streamOfCaller]bool{}
		p.expires = now.Add(plainFor)
	}
	p.known[s] = true
}
