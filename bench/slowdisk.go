//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
	"github.com/millrace-io/millrace/internal/loadgen"
)

const (
	slowSync        = 5 * time.Millisecond
	slowDiskWriters = 8
	slowDiskReads   = 1000   // per second
	slowTimersRate  = 10_000 // per second
)

// slowDiskCase measures whether a read waits for the syncs of other connections.
func slowDiskCase() *testCase {
	oneSync := slowSync.Seconds() * 1000
	return &testCase{
		name:  "beside/slow-sync",
		title: fmt.Sprintf("GET at %d/s while %d other connections run INCR, each sync takes %v more, fsync always", slowDiskReads, slowDiskWriters, slowSync),
		mode:  always, syncDelay: slowSync, peers: []kind{redis}, rounds: 3,
		metrics: []metric{
			{name: "p99 for another key", unit: "ms", lower: true, limit: oneSync},
			{name: "p99 for the written key", unit: "ms", lower: true, limit: oneSync},
			{name: "writes", unit: "INCRs/s"},
		},
		measure: (*job).readsBesideWrites,
	}
}

// slowTimersCase measures whether timers keep up on a slow disk.
func slowTimersCase() *testCase {
	return &testCase{
		name:  "beside/slow-timers",
		title: fmt.Sprintf("%d TTLs and as many delayed jobs a second for 10 s, each sync takes 20 ms more, fsync always", slowTimersRate),
		mode:  always, syncDelay: 20 * time.Millisecond, fresh: true, rounds: 3,
		metrics: []metric{
			{name: "keys left", unit: "keys", lower: true, limit: slowTimersRate},
			{name: "jobs left", unit: "jobs", lower: true, limit: slowTimersRate},
		},
		measure: (*job).timersLeft,
	}
}

func (j *job) timersLeft() ([]float64, error) {
	const depth, batchesPerSecond = 2 * slowTimersRate / 10, 10
	c, err := load.Dial(j.addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	batches := j.scaled(10 * batchesPerSecond)
	err = loadgen.OpenLoop(batches, batchesPerSecond, func(batch int, _ time.Time) error {
		return c.Pipeline(depth, depth, func(i int) []byte {
			name := fmt.Sprint(batch, ":", i)
			if i%2 == 0 {
				return load.Command("SET", name, "v", "PX", "100")
			}
			return load.Command("XQ.SCHEDULE", j.key, name, "IN", "100", "*", "f", "v")
		})
	}, c.Flush)
	keys, keysErr := j.do("DBSIZE")
	added, addedErr := j.do("XLEN", j.key)
	return []float64{float64(keys.Int), float64(batches*depth/2 - int(added.Int))}, errors.Join(err, keysErr, addedErr)
}

// startOnSlowDisk starts a server whose syncs are delayed. The disk is released when the process exits.
func (b *bench) startOnSlowDisk(k kind, c *testCase) (*server, error) {
	s, err := b.start(k, c.mode, c.partitions)
	if err != nil {
		return nil, err
	}
	s.shutDown() // a process can be put on the disk only when it starts
	disk := &faultyDisk{closed: make(chan struct{})}
	err = s.runWith(disk.start)
	disk.delay.Store(int64(c.syncDelay))
	go func(done <-chan struct{}) {
		<-done
		disk.close()
	}(s.done)
	return s, err
}

func (j *job) readsBesideWrites() ([]float64, error) {
	const otherKey = "other"
	if _, err := j.do("SET", otherKey, payload.Small()); err != nil {
		return nil, err
	}
	conns, err := load.DialMany(j.addr, slowDiskWriters)
	if err != nil {
		return nil, err
	}
	defer load.CloseAll(conns)
	ctx, stop := context.WithCancel(context.Background())
	var writers errgroup.Group
	var writes atomic.Int64
	began := time.Now()
	for _, c := range conns {
		writers.Go(func() error { return incrementUntil(ctx, c, j.key, &writes) })
	}
	other, otherErr := j.getP99(otherKey)
	written, writtenErr := j.getP99(j.key)
	stop()
	if err := errors.Join(otherErr, writtenErr, writers.Wait()); err != nil {
		return nil, err
	}
	rate := float64(writes.Load()) / time.Since(began).Seconds()
	if rate > slowDiskWriters/slowSync.Seconds() {
		return nil, fmt.Errorf("%.0f writes a second cannot each have waited for a sync of %v", rate, slowSync)
	}
	return []float64{other, written, rate}, j.expectCounter(int(writes.Load()), j.key)
}

// incrementUntil increments a key until ctx ends, and counts the replies.
func incrementUntil(ctx context.Context, c *load.Conn, key string, replies *atomic.Int64) error {
	for ctx.Err() == nil {
		if _, err := c.Do("INCR", key); err != nil {
			return err
		}
		replies.Add(1)
	}
	return nil
}

// getP99 returns the p99 latency of GET in milliseconds. It does not wait for a reply before it
// sends the next GET, so that slow replies do not lower the rate.
func (j *job) getP99(key string) (float64, error) {
	c, err := load.Dial(j.addr)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	n := j.scaled(2 * slowDiskReads)
	get := load.Command("GET", key)
	sent := make(chan time.Time, n) // holds all send times, and is never closed
	latencies := newHistogram()
	var receiver errgroup.Group
	receiver.Go(func() error { return recordReplies(c, n, sent, latencies) })
	err = loadgen.OpenLoop(n, slowDiskReads, func(_ int, due time.Time) error {
		sent <- due
		return c.Send(get)
	}, c.Flush)
	err = errors.Join(err, receiver.Wait())
	return milliseconds(latencies, 99), err
}
