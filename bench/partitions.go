//go:build linux

package main

import (
	"fmt"
	"strconv"
)

// partitionStreams is the number of streams that the multi-partition cases write to.
const partitionStreams = 64

// partitionCases append to many streams that are spread over the partitions of one node. The baseline is a single-partition Millrace.
// The partitions share one log, so they should retain most of the baseline's throughput.
func partitionCases() []*testCase {
	var all []*testCase
	for _, c := range []struct {
		partitions, depth int
		goal              float64
	}{{4, 1, 0.9}, {8, 1, 0.85}, {4, 16, 0}, {8, 16, 0}} {
		all = append(all, &testCase{
			name:  fmt.Sprintf("partitions/%d/%d", c.partitions, c.depth),
			title: fmt.Sprintf("XADD of 100 B to %d streams in %d partitions, 50 connections, depth %d, fsync always, beside one partition", partitionStreams, c.partitions, c.depth),
			mode:  always, partitions: c.partitions, peers: []kind{millraceOnePartition},
			metrics: []metric{{unit: "entries/s", goal: c.goal}},
			measure: func(j *job) ([]float64, error) { return j.xaddSpread(partitionStreams, c.depth) },
		})
	}
	return append(all, &testCase{
		name:  "partitions/scripts",
		title: "scripts of about 1 ms in 8 partitions, 50 connections, depth 1, fsync always, beside one partition",
		mode:  always, partitions: 8, peers: []kind{millraceOnePartition},
		metrics: []metric{{unit: "calls/s", goal: 1.6}},
		measure: (*job).slowScripts,
	})
}

// slowScripts calls a script that computes for about a millisecond, and then counts its call.
func (j *job) slowScripts() ([]float64, error) {
	const compute = `local sum = 0 for i = 1, 60000 do sum = sum + i % 7 end return redis.call("XADD", KEYS[1], "*", "sum", sum)`
	script, err := j.do("SCRIPT", "LOAD", compute)
	if err != nil {
		return nil, err
	}
	n := j.scaled(5_000)
	rate, err := j.redisBenchmark(n, 50, 1, "-r", strconv.Itoa(partitionStreams), "EVALSHA", script.Text, "1", "s:__rand_int__")
	if err != nil {
		return nil, err
	}
	if err := j.expectEntries(n); err != nil {
		return nil, err
	}
	_, err = j.do("FLUSHALL")
	return []float64{rate}, err
}

// xaddSpread appends to random streams, and deletes them at the end.
func (j *job) xaddSpread(streams, depth int) ([]float64, error) {
	n := j.appended(depth)
	rate, err := j.redisBenchmark(n, 50, depth, "-r", strconv.Itoa(streams), "XADD", "s:__rand_int__", "*", "f", randomEvent)
	if err != nil || j.kind == bare {
		return []float64{rate}, err
	}
	if err := j.expectEntries(n); err != nil {
		return nil, err
	}
	_, err = j.do("FLUSHALL")
	return []float64{rate}, err
}

// expectEntries checks the number of entries in all streams.
func (j *job) expectEntries(want int) error {
	total, err := j.entries()
	if err == nil && total != want {
		return fmt.Errorf("%s: %d entries in all streams, not %d", j.kind, total, want)
	}
	return err
}

// entries counts the entries of all streams.
func (j *job) entries() (total int, err error) {
	names, err := j.do("KEYS", "*")
	if err != nil {
		return 0, err
	}
	for _, name := range names.Elems {
		r, err := j.do("XLEN", name.Text)
		if err != nil {
			return 0, err
		}
		total += int(r.Int)
	}
	return total, nil
}
