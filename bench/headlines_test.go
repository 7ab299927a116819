//go:build linux

package main

import (
	"slices"
	"testing"
)

func TestEachHeadlineIsMeasured(t *testing.T) {
	for _, topic := range topics() {
		for _, h := range topic.lines {
			if !slices.ContainsFunc(cases(), func(c *testCase) bool {
				return c.name == h.name && h.metric < len(c.metrics) && !slices.ContainsFunc(h.peers, func(k kind) bool { return !slices.Contains(c.peers, k) })
			}) {
				t.Errorf("no case measures %q", h.what)
			}
		}
	}
}

func TestRowShowsTheBestPeer(t *testing.T) {
	values := map[kind][][]float64{millrace: {{190, 204, 260}}, redis: {{50, 100, 120}}, valkey: {{150, 160, 195}}}
	for lower, want := range map[bool][2]string{
		false: {"Valkey 160 (150–200)", "1.2 (1.2–1.3)"},
		true:  {"Redis 100 (50–120)", "0.49 (0.26–0.49)"},
	} {
		r := &result{testCase: &testCase{metrics: []metric{{lower: lower}}}, values: values}
		f := headline{peers: []kind{redis, valkey, jetstreamSynced}}.finding(r)
		if got := [2]string{f.Theirs, f.ratio()}; got != want || f.Ours != "200 (190–260)" {
			t.Errorf("lower is better: %v: %s against %q, want %q", lower, f.Ours, got, want)
		}
	}
}

func TestTwoSignificantDigits(t *testing.T) {
	for value, want := range map[float64]string{0: "0", 0.0574: "0.057", 0.996: "1.0", 9.96: "10", 115.1: "120", 996: "1.0k", 36_240: "36k", 449_000: "450k"} {
		if got := twoDigits(value); got != want {
			t.Errorf("%v is %q, want %q", value, got, want)
		}
	}
}

func TestRatiosAreRoundedDown(t *testing.T) {
	for value, want := range map[float64]string{0: "0", 0.29: "0.29", 0.999: "0.99", 1: "1.0", 1.19: "1.1", 9.96: "9.9", 19.9: "19"} {
		if got := roundedDown(value); got != want {
			t.Errorf("%v is %q, want %q", value, got, want)
		}
	}
}
