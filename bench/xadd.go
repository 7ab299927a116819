//go:build linux

package main

import (
	"fmt"
	"strings"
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
			measure: func(j *job) ([]float64, error) { return j.xadd(100, clients, depth) },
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
	all = append(all, unsyncedCase(1, 0.9), unsyncedCase(16, 1.1), manyStreamsCase())
	return append(all, largeEntryCase(1<<10, 1.5), largeEntryCase(4<<10, 1.5), largeEntryCase(16<<10, 1.6))
}

// unsyncedCase compares synced XADD with Redis as most people run it.
func unsyncedCase(depth int, goal float64) *testCase {
	return &testCase{
		name:  fmt.Sprintf("xadd/unsynced-redis/%d", depth),
		title: fmt.Sprintf("XADD of 100 B, 50 connections, depth %d, fsync always, beside Redis without persistence", depth),
		mode:  always, peers: []kind{redisInMemory, bare},
		metrics: []metric{{unit: "entries/s", goal: goal}},
		measure: func(j *job) ([]float64, error) { return j.xadd(100, 50, depth) },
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

// largeEntryCase measures the payload throughput of XADD, and that of the disk in the same round.
func largeEntryCase(size int, goal float64) *testCase {
	return &testCase{
		name: fmt.Sprintf("xadd/always/16/%dB", size), title: fmt.Sprintf("XADD of %d B, 50 connections, depth 16, fsync always", size),
		mode: always, peers: []kind{redis}, fresh: true,
		metrics: []metric{{unit: "MB/s", goal: goal}, {name: "disk limit", unit: "MB/s"}},
		measure: func(j *job) ([]float64, error) {
			limit, err := diskLimit(j.bench.dir, j.scaled(256))
			if err != nil {
				return nil, err
			}
			rate, err := j.xadd(size, 50, 16)
			if err != nil {
				return nil, err
			}
			return []float64{rate[0] * float64(size) / 1e6, limit}, nil
		},
	}
}

// appended returns the number of entries per round, chosen so that a round takes a few seconds.
func (j *job) appended(size, depth int) int {
	n := map[int]int{1: 150_000, 16: 800_000, 128: 1_600_000}[depth]
	n = min(n, 400<<20/size)
	n = max(j.scaled(n)/depth, 1) * depth // redis-benchmark sends whole pipelines
	return n
}

// xadd appends entries with redis-benchmark, passing it the extra options.
func (j *job) xadd(size, clients, depth int, options ...string) ([]float64, error) {
	n := j.appended(size, depth)
	rate, err := j.redisBenchmark(n, clients, depth, append(options, "XADD", j.key, "*", "f", strings.Repeat("x", size))...)
	if err != nil {
		return nil, err
	}
	return []float64{rate}, j.expectInt(n, "XLEN", j.key)
}
