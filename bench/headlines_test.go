package main

import (
	"slices"
	"testing"
)

func TestEachHeadlineIsMeasured(t *testing.T) {
	for _, topic := range topics() {
		for _, h := range topic.lines {
			if !slices.ContainsFunc(cases(), func(c *testCase) bool {
				return c.name == h.name && h.metric < len(c.metrics) && slices.Contains(c.peers, h.peer)
			}) {
				t.Errorf("no case measures %q", h.what)
			}
		}
	}
}

func TestRatiosInWords(t *testing.T) {
	for _, c := range []struct {
		unit  string
		ratio float64
		want  string
	}{
		{"entries/s", 2, "2.0 times as fast"}, {"s", 0.5, "Redis is 2.0 times as fast"}, {"entries/s", 0.95, "about the same"},
		{"bytes", 1.25, "20 % less memory"}, {"bytes", 0.5, "100 % more memory"}, {"bytes", -3, "too small to measure"},
	} {
		if got := (&metric{unit: c.unit}).meaning(c.ratio, "Redis"); got != c.want {
			t.Errorf("%v in %s is %q, want %q", c.ratio, c.unit, got, c.want)
		}
	}
}
