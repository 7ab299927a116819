package replication

import (
	"testing"
	"time"
)

func TestForwardWindowFollowsTheDistance(t *testing.T) {
	const ms = time.Millisecond
	for name, row := range map[string]struct {
		commits  []time.Duration
		bytes    int64 // of each batch
		from, to int
	}{
		"near":          {[]time.Duration{ms}, 100, 4, 4},
		"near, queuing": {[]time.Duration{60 * ms, ms}, 100, 4, 4},
		"far":           {[]time.Duration{60 * ms}, 100, 30, 40},
		"far and large": {[]time.Duration{60 * ms}, maxEntryBytes, 4, 4},
		"stalled":       {[]time.Duration{time.Hour}, 100, 4, 128},
	} {
		var w forwardWindow
		for i := range 100 {
			w.committed(row.commits[i%len(row.commits)])
		}
		n := 0
		for !w.full(n, int64(n)*row.bytes) {
			n++
		}
		if n < row.from || n > row.to {
			t.Errorf("%s: %d batches in flight", name, n)
		}
	}
}
