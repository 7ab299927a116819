//go:build linux

package main

import (
	"errors"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
	"github.com/millrace-io/millrace/internal/loadgen"
)

// besideCases measure the XADD slowdown during a long-running operation. The result is the p99 latency of XADD during the operation,
// divided by the p99 before it.
func besideCases() []*testCase {
	const entries = 10_000_000
	slowdown := []metric{{name: "p99 beside / p99 quiet", unit: "x", lower: true, limit: 2}}
	return []*testCase{
		{
			name: "beside/range", title: "XADD at 2,000/s while another client runs XRANGE s - + on 10M entries", mode: always, peers: []kind{redis}, rounds: 3,
			metrics: slowdown,
			setup:   func(j *job) error { return j.fill(longStream, j.scaled(entries)) },
			measure: func(j *job) ([]float64, error) {
				return j.slowdown(func(c *load.Conn) error { return c.Skip("XRANGE", longStream, "-", "+") })
			},
		},
		{
			name: "beside/snapshot", title: "XADD at 2,000/s while a snapshot of 10M entries is taken", mode: always, peers: []kind{redis}, rounds: 3,
			metrics: slowdown,
			setup:   func(j *job) error { return j.fill(longStream, j.scaled(entries)) },
			measure: func(j *job) ([]float64, error) { return j.slowdown(j.snapshot) },
		},
		{
			name: "beside/snapshot-zset", title: "XADD at 2,000/s while a snapshot of a sorted set of 10M members is taken", mode: always, peers: []kind{redis}, rounds: 3,
			metrics: slowdown,
			setup:   func(j *job) error { return j.fillBy("ZADD members # #", j.scaled(entries)) },
			measure: func(j *job) ([]float64, error) { return j.slowdown(j.snapshot) },
		},
	}
}

// slowdown compares the p99 of XADD while work runs with the p99 before it.
func (j *job) slowdown(work func(*load.Conn) error) ([]float64, error) {
	if err := j.awaitSnapshot(); err != nil { // filling the streams may have triggered a snapshot
		return nil, err
	}
	quiet, err := j.baselineP99()
	if err != nil {
		return nil, err
	}
	beside, err := j.p99During(work)
	if err != nil {
		return nil, err
	}
	return []float64{beside / quiet}, nil
}

// besideRate is the number of XADDs per second during latency measurements.
const besideRate = 2000

// baselineP99 returns the p99 latency of XADD in milliseconds, measured for a few seconds with no other load.
func (j *job) baselineP99() (float64, error) {
	enough := int64(besideRate * j.scaledDuration(3*time.Second).Seconds())
	h, err := j.latency(j.add, besideRate, func(h *hdrhistogram.Histogram) bool { return h.TotalCount() <= enough })
	if err != nil {
		return 0, err
	}
	return milliseconds(h, 99), nil
}

// p99During returns the p99 latency of XADD in milliseconds while work runs.
func (j *job) p99During(work func(*load.Conn) error) (float64, error) {
	h, err := j.latencyDuring(j.add, besideRate, work)
	if err != nil {
		return 0, err
	}
	return milliseconds(h, 99), nil
}

// add returns an XADD of a small value to the stream of the round.
func (j *job) add() []byte { return load.Command("XADD", j.key, "*", "f", payload.Small()) }

// latencyDuring records the latency of a command, sent at a fixed rate, while work runs.
func (j *job) latencyDuring(command func() []byte, rate float64, work func(*load.Conn) error) (*hdrhistogram.Histogram, error) {
	c, err := load.Dial(j.addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var wg sync.WaitGroup
	done := make(chan struct{})
	var failed error
	wg.Go(func() {
		defer close(done)
		failed = work(c)
	})
	h, err := j.latency(command, rate, func(*hdrhistogram.Histogram) bool {
		select {
		case <-done:
			return false
		default:
			return true
		}
	})
	wg.Wait()
	return h, errors.Join(err, failed)
}

// latency sends a command at a fixed rate on one connection while keepGoing returns true. Each latency is measured from the scheduled
// send time.
func (j *job) latency(command func() []byte, rate float64, keepGoing func(*hdrhistogram.Histogram) bool) (*hdrhistogram.Histogram, error) {
	c, err := load.Dial(j.addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	h := newHistogram()
	gap := time.Duration(float64(time.Second) / rate)
	for keepGoing(h) {
		// Call keepGoing every 100 ms.
		err := loadgen.OpenLoop(int(rate/10), rate, func(_ int, due time.Time) error {
			if _, err := c.Call(command()); err != nil {
				return err
			}
			return h.RecordValue(max(1, int64(time.Since(due)/time.Microsecond)))
		}, c.Flush)
		if err != nil {
			return nil, err
		}
		time.Sleep(gap)
	}
	return h, nil
}

// snapshot takes a snapshot and waits until it is done.
func (j *job) snapshot(c *load.Conn) error {
	if _, err := c.Do("BGSAVE"); err != nil {
		return err
	}
	return j.awaitSnapshot()
}

// awaitSnapshot waits until no snapshot is in progress.
func (j *job) awaitSnapshot() error {
	for {
		running, err := j.info("rdb_bgsave_in_progress")
		if err != nil || running == 0 {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}
