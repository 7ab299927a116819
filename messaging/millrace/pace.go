package millrace

import (
	"sync"
	"time"
)

const (
	paceSpacing  = 6 * time.Millisecond
	paceShortest = 500 * time.Millisecond
	paceLongest  = 8 * time.Second // so that a cancellation is noticed within 10 s
	// paceLate is the delay from which a job is probably not due yet by the server's clock.
	paceLate = 2 * time.Second
)

// pace spaces the lookups of all waits for scheduled jobs that do not block in the server.
type pace struct {
	mu     sync.Mutex
	latest time.Time
}

// pause returns the pause before the next lookup of a job.
func (p *pace) pause(due time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	pause := min(max(time.Until(p.latest.Add(paceSpacing)), paceShortest), paceLongest)
	if left := time.Until(due); left > -paceLate && left < pause {
		return max(left, 0)
	}
	p.latest = time.Now().Add(pause)
	return pause
}
