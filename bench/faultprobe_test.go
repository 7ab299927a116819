//go:build linux

package main

import (
	"math"
	"testing"
	"time"
)

func TestRecoveryTimes(t *testing.T) {
	// Each character is a second: fast, slow or no replies. The fault begins after the first.
	for timeline, want := range map[string]struct{ served, fast float64 }{
		"ffffffff": {0, 0.1},
		"f--fffff": {2, 2},
		"fsssffff": {0, 3},
		"f-f-ffff": {3, 1},
		"fsssssss": {0, math.Inf(1)},
		"fffff---": {math.Inf(1), 0.1},
		"f------f": {math.Inf(1), math.Inf(1)},
		"f-------": {math.Inf(1), math.Inf(1)},
	} {
		var acks []ack
		for tenth := range 10 * len(timeline) {
			if latency, ok := map[byte]time.Duration{'f': 10, 's': 21}[timeline[tenth/10]]; ok {
				acks = append(acks, ack{time.UnixMilli(int64(100 * tenth)), latency})
			}
		}
		began, ended := time.Unix(1, 0), time.Unix(int64(len(timeline)), 0)
		if served, fast := untilServed(acks, began, ended), untilFast(acks, began, ended); served != want.served || fast != want.fast {
			t.Errorf("%s: served after %v, fast after %v, want %+v", timeline, served, fast, want)
		}
	}
}
