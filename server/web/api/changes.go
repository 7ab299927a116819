package api

import "sync"

// changes wakes the Follow calls whose streams have changed.
type changes struct {
	node Node

	// trackMu guards the three fields below. wake must not acquire it, because the node calls wake while holding a lock that Track
	// needs.
	trackMu  sync.Mutex
	follows  int              // number of Follow calls; at 0, tracking is off, since it slows writes slightly
	remember func(key string) // registers for the next change to a key
	stop     func()

	mu      sync.Mutex
	waiting map[string]map[*waiter]struct{} // by stream
}

// waiter is one Follow call.
type waiter struct {
	stream  string
	changed chan struct{} // signaled when the stream may have changed
	// remember registers for the next change. It is called before the stream is read, so no change is missed.
	remember func(stream string)
}

// add returns a waiter for a stream. The caller must drop it when done.
func (c *changes) add(stream string) *waiter {
	c.trackMu.Lock()
	c.follows++
	if c.follows == 1 {
		c.remember, c.stop = c.node.Track(c.wake)
	}
	w := &waiter{stream, make(chan struct{}, 1), c.remember}
	c.trackMu.Unlock()

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waiting[stream] == nil {
		c.waiting[stream] = make(map[*waiter]struct{}, 1)
	}
	c.waiting[stream][w] = struct{}{}
	return w
}

func (c *changes) drop(w *waiter) {
	c.mu.Lock()
	delete(c.waiting[w.stream], w)
	if len(c.waiting[w.stream]) == 0 {
		delete(c.waiting, w.stream)
	}
	c.mu.Unlock()

	c.trackMu.Lock()
	defer c.trackMu.Unlock()
	c.follows--
	if c.follows == 0 {
		c.stop()
	}
}

// wake is the node's change callback. An empty key wakes all waiters.
func (c *changes) wake(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if key != "" {
		wakeAll(c.waiting[key])
		return
	}
	for _, waiters := range c.waiting {
		wakeAll(waiters)
	}
}

func wakeAll(waiters map[*waiter]struct{}) {
	for w := range waiters {
		select {
		case w.changed <- struct{}{}:
		default:
		}
	}
}
