package groups

import (
	"math"

	"github.com/millrace-io/millrace/internal/broken"
)

// Rate limits the deliveries in any window of time. The zero value means no limit.
type Rate struct {
	Count  int64
	Window int64 // ms
}

// bucketsPerWindow leaves room for a partial bucket at each end of a window, which then has at most 64.
const bucketsPerWindow = 62

// bucket returns the length of a bucket in ms.
func (r Rate) bucket() int64 { return r.Window/bucketsPerWindow + 1 }

// expiry returns when the deliveries of the bucket that began at start stop counting: a whole window after the bucket has ended.
func (r Rate) expiry(start uint64) int64 {
	if broken.Is(broken.WindowEndsEarly) {
		return int64(start) + r.Window
	}
	return saturatingAdd(int64(start), r.bucket()+r.Window)
}

// window counts recent deliveries in buckets. Its rows are: start of the bucket, value -> deliveries.
type window struct{ table }

func newWindow() window { return window{newTable(schema{cols: 3, keys: 2})} }

func (w *window) add(rate Rate, now int64, value, n uint64) {
	w.addTo(uint64(now-now%rate.bucket()), value, n)
}

func (w *window) addTo(start, value, n uint64) {
	old, _ := w.get(&key{start, value})
	w.insert(&row{start, value, old[2] + n})
}

// nextExpiry returns when the oldest bucket leaves the window, or math.MaxInt64 if there is none.
func (w *window) nextExpiry(rate Rate) int64 {
	if r, ok := w.min(); ok {
		return rate.expiry(r[0])
	}
	return math.MaxInt64
}

// pop removes the oldest bucket if it has left the window.
func (w *window) pop(rate Rate, now int64) (value, n uint64, ok bool) {
	r, ok := w.min()
	if !ok || rate.expiry(r[0]) > now {
		return 0, 0, false
	}
	w.delete(&key{r[0], r[1]})
	return r[1], r[2], true
}

// allowance returns how many deliveries are allowed at now, and when that number next increases.
func (w *window) allowance(rate Rate, now int64) (n, until int64) {
	if rate.Count == 0 {
		return math.MaxInt64, math.MaxInt64
	}
	n, until = rate.Count, math.MaxInt64
	w.ascend(key{}, func(r *row) bool {
		if at := rate.expiry(r[0]); at > now {
			n -= int64(r[2])
			until = min(until, at)
		}
		return true
	})
	return max(n, 0), until
}
