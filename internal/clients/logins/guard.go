package logins

import (
	"sync"
	"time"
)

// Replies to failed logins are delayed, which limits password guessing to one attempt per second and connection. Successful logins are
// never delayed, however many failed ones are waiting: workers with an outdated password must not lock out other clients on the same
// machine or behind the same proxy.
const (
	maxUndelayed = 10     // failed logins per address and minute that are answered without delay
	maxAddresses = 10_000 // maximum number of tracked addresses
)

// Guard counts failed logins per address. The zero value is ready to use. It is safe for concurrent use.
type Guard struct {
	mu   sync.Mutex
	from map[string]*failures
}

// failures counts the failed logins of one address.
type failures struct {
	count int
	since time.Time // time of the first failure
}

func (f *failures) expired(now time.Time) bool { return now.Sub(f.since) > time.Minute }

// Failed records a failed login, and reports whether its reply must be delayed.
func (g *Guard) Failed(address string, now time.Time) (late bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f := g.from[address]
	if f == nil || f.expired(now) {
		g.evictLocked(now)
		f = &failures{since: now}
		if g.from == nil {
			g.from = make(map[string]*failures)
		}
		g.from[address] = f
	}
	f.count++
	return f.count > maxUndelayed
}

// evictLocked shrinks the map if it is full. It removes expired addresses, then those with the fewest failures, until the map is at
// most half full.
func (g *Guard) evictLocked(now time.Time) {
	if len(g.from) < maxAddresses {
		return
	}
	for address, f := range g.from {
		if f.expired(now) {
			delete(g.from, address)
		}
	}
	for threshold := 1; len(g.from) > maxAddresses/2; threshold *= 10 {
		for address, f := range g.from {
			if f.count <= threshold && len(g.from) > maxAddresses/2 {
				delete(g.from, address)
			}
		}
	}
}
