package api

import (
	"fmt"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/web/loopback"
)

// rates limits the calls per second for each user and address.
type rates struct {
	mu      sync.Mutex
	callers map[callerKey]*rate.Limiter
	swept   time.Time
}

// allow counts a call, and rejects it if the caller exceeds limit calls per second. A limit of 0 means no limit.
func (r *rates) allow(v loopback.Client, limit int, now time.Time) error {
	if limit == 0 {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.swept) > time.Minute {
		r.sweep(now)
	}
	key := keyOf(v, common)
	l := r.callers[key]
	if l == nil {
		l = rate.NewLimiter(rate.Limit(limit), limit)
		r.callers[key] = l
	}
	if l.Limit() != rate.Limit(limit) {
		l.SetLimitAt(now, rate.Limit(limit))
		l.SetBurstAt(now, limit)
	}
	if l.AllowN(now, 1) {
		return nil
	}
	return redisconn.Error(fmt.Sprintf("RATE rate limit exceeded: http-rate allows %d calls per second", limit))
}

// sweep drops the limiters whose buckets are full, which a new limiter replaces without loss.
func (r *rates) sweep(now time.Time) {
	busy := make(map[callerKey]*rate.Limiter)
	for key, l := range r.callers {
		if l.TokensAt(now) < float64(l.Burst()) {
			busy[key] = l
		}
	}
	r.callers, r.swept = busy, now
}
