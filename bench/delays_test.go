//go:build linux

package main

import "testing"

func TestDelayRowsMarkMissedGoals(t *testing.T) {
	latency, share := &delayCase{goal: 0.9}, &delayCase{goal: 0.8, ownOnly: true}
	for want, got := range map[string]string{
		"|  | 0.9 × etcd's: met | 9 (8–12) | 10 (10–10) |":      latency.row([]float64{8, 9, 12}, []float64{10}),
		"|  | 0.9 × etcd's: MISSED | 10 (10–10) | 10 (10–10) |": latency.row([]float64{10}, []float64{10}),
		"|  | 0.9 × etcd's | 10 (10–10) | not installed |":      latency.row([]float64{10}, nil),
		"|  | 0.8: met | 0.8 (0.8–0.8) |  |":                    share.row([]float64{0.8}, nil),
		"|  | 0.8: MISSED | 0.7 (0.7–0.7) |  |":                 share.row([]float64{0.7}, nil),
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
