package syncx

import (
	"context"
	"time"
)

// Tick is the interval of a node's frequent periodic tasks. It equals the default heartbeat interval, so they share that wake-up.
const Tick = 125 * time.Millisecond

// Ticks returns the number of whole intervals since the Unix epoch.
func Ticks(now time.Time, interval time.Duration) int64 { return now.UnixNano() / int64(interval) }

// SinceTick returns the time since the last multiple of interval.
func SinceTick(now time.Time, interval time.Duration) time.Duration {
	return time.Duration(now.UnixNano() % int64(interval))
}

// NextTick returns a channel that receives the time at the next multiple of interval. Periodic tasks that wait for it run together, so
// an idle process wakes once for all of them. A wake-up costs more CPU time than most of these tasks do.
func NextTick(interval time.Duration) <-chan time.Time {
	return time.After(interval - SinceTick(time.Now(), interval))
}

// EveryTick is like Every, but calls f at the times of NextTick. The first call may come at once.
func EveryTick(ctx context.Context, interval time.Duration, f func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-NextTick(interval):
			f()
		}
	}
}
