//go:build linux

package main

import (
	"fmt"
)

// xaddCases append entries of one field with redis-benchmark.
func xaddCases() []*testCase {
	var all []*testCase
	add := func(mode fsync, clients, depth int, goal float64) {
		name := fmt.Sprintf("xadd/%s/%d", mode, depth)
		title := fmt.Sprintf("XADD of 100 B, %d connections, depth %d, fsync %s", clients, depth, mode)
		if clients != 50 {
			name += fmt.Sprintf("/%dconns", clients)
		}
		all = append(all, &testCase{
			name: name, title: title, mode: mode, peers: []kind{redis},
			metrics: []metric{{unit: "entries/s", goal: goal}},
			measure: func(j *job) ([]float64, error) { return j.xadd(clients, depth) },
		})
	}
	add(always, 50, 1, 1.0)
	add(always, 50, 16, 2.0)
	add(always, 50, 128, 2.3)
	add(always, 500, 1, 1.1)
	add(everysec, 50, 1, 1.1)
	add(everysec, 50, 16, 1.4)
	add(everysec, 50, 128, 2.5)
	add(never, 50, 1, 1.2)
	add(never, 50, 16, 1.2)
	add(never, 50, 128, 1.2)
	return append(all, unsyncedCase(1, 0.9), unsyncedCase(16, 1.1), manyStreamsCase())
}

// unsyncedCase compares synced XADD with Redis as most people run it.
func unsyncedCase(depth int, goal float64) *testCase {
	return &testCase{
		name:  fmt.Sprintf("xadd/unsynced-redis/%d", depth),
		title: fmt.Sprintf("XADD of 100 B, 50 connections, depth %d, fsync always, beside Redis without persistence", depth),
		mode:  always, peers: []kind{redisInMemory, bare},
		metrics: []metric{{unit: "entries/s", goal: goal}},
		measure: func(j *job) ([]float64, error) { return j.xadd(50, depth) },
	}
}

func manyStreamsCase() *testCase {
	return &testCase{
		name: "xadd/streams/16", title: "XADD of 100 B to 1,000 streams, 50 connections, depth 16, fsync always",
		mode: always, peers: []kind{redis, bare},
		metrics: []metric{{unit: "entries/s", goal: 1.8}},
		measure: func(j *job) ([]float64, error) { return j.xaddSpread(1000, 16) },
	}
}

// appended returns the number of entries per round, chosen so that a round takes a few seconds.
func (j *job) appended(depth int) int {
	n := map[int]int{1: 150_000, 16: 800_000, 128: 1_600_000}[depth]
	n = max(j.scaled(n)/depth, 1) * depth // redis-benchmark sends whole pipelines
	return n
}

// xadd appends entries with redis-benchmark, passing it the extra options.
func (j *job) xadd(clients, depth int, options ...string) ([]float64, error) {
	n := j.appended(depth)
	rate, err := j.redisBenchmark(n, clients, depth, append(options, "XADD", j.key, "*", "f", randomEvent)...)
	if err != nil {
		return nil, err
	}
	return []float64{rate}, j.expectInt(n, "XLEN", j.key)
}
