//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sys/unix"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
	"github.com/millrace-io/millrace/internal/loadgen"
	"github.com/millrace-io/millrace/internal/syncx"
)

const (
	costValueBytes = 1 << 10
	costEntries    = 4 << 20
	costWriters    = 8
	costDepth      = 128
)

// costCases measure the memory and disk that a stream needs with default settings.
func costCases() []*testCase {
	cost := func(name, unit string, limit float64) metric {
		return metric{name: name, unit: unit, lower: true, limit: limit}
	}
	node := testCase{
		name: "cost/node", title: "4 GiB of random 1 KiB entries at full speed", mode: always, fresh: true, rounds: 3,
		peers: []kind{released, jetstream, redis}, measure: func(j *job) ([]float64, error) { return streamCosts(j, costEntries) },
		metrics: []metric{
			{name: "added", unit: "entries/s", goals: map[kind]float64{released: 0.95}},
			cost("peak memory", "MB", 256), cost("written / added", "x", 2.15), cost("peak disk use / added", "x", 1.15),
			{name: "restart after kill -9", unit: "s", lower: true, goals: map[kind]float64{jetstream: 10}},
		},
	}
	three := node
	three.name, three.title, three.nodes = "cost/three", "3 nodes, the highest value of each: "+node.title, clusterNodes
	return []*testCase{&node, &three, {
		name: "cost/gib", title: "1 GiB of random 1 KiB entries at full speed", mode: always, fresh: true,
		peers: []kind{jetstream, redis}, measure: func(j *job) ([]float64, error) { return streamCosts(j, costEntries/4) },
		metrics: []metric{
			{name: "added", unit: "entries/s"}, cost("peak memory", "MB", 0), cost("written / added", "bytes", 0),
			cost("peak disk use / added", "bytes", 0), cost("restart after kill -9", "s", 0),
		},
	}, {
		name: "cost/json", title: "size of the packs of JSON events", mode: always, fresh: true, rounds: 1,
		peers: []kind{released}, measure: packedJSON,
		metrics: []metric{cost("at 20,000 entries/s", "x", 0.27), cost("at full speed", "x", 0)},
	}, {
		name: "cost/capacity", title: "random 1 KiB entries that a disk of 1 GiB accepts", mode: always, fresh: true, rounds: 1,
		peers: []kind{released}, measure: capacity, metrics: []metric{{unit: "MiB", minimum: 700}},
	}}
}

// streamCosts adds entries, and returns the rate, the peak memory, the bytes written, the peak disk use and the restart time.
func streamCosts(j *job, entries int) ([]float64, error) {
	n := j.scaled(entries/costWriters) * costWriters
	ctx, stop := context.WithCancel(context.Background())
	peak := make(chan float64, 1)
	go func() { peak <- peakDiskUse(ctx, j) }()
	took, err := addValues(j, n, func() string { return payload.Random(costValueBytes) })
	err = errors.Join(err, awaitEntries(j, n))
	tieredJob{j}.stableDiskSpace(2 * time.Second)
	stop()
	var memory, written float64
	err = errors.Join(err, j.onEach(func(at *job) error {
		kib, err := at.procValue("status", "VmHWM")
		bytes, failed := at.procValue("io", "write_bytes")
		memory, written = max(memory, kib*1024/1e6), max(written, bytes)
		at.kill()
		return errors.Join(err, failed)
	}))
	if err != nil {
		return nil, err
	}
	began, added := time.Now(), float64(n*costValueBytes)
	err = restartWith(j, n)
	return []float64{float64(n) / took.Seconds(), memory, written / added, <-peak / added, time.Since(began).Seconds()}, err
}

// restartWith starts all nodes at once, and waits until they serve n entries. Of Redis, it starts only
// the primary: that needs no quorum, and its replicas would copy all data again.
func restartWith(j *job, n int) error {
	switch {
	case j.members == nil:
		return errors.Join(j.run(), awaitEntries(j, n))
	case j.kind == redis:
		primary := j.at(j.members[0])
		return errors.Join(primary.run(), expectEntries(primary, n))
	}
	_, err := loadgen.Concurrently(len(j.members), func(i int) error { return j.members[i].run() })
	return errors.Join(err, awaitEntries(j, n))
}

// peakDiskUse returns the largest size of any node's directory until ctx ends.
func peakDiskUse(ctx context.Context, j *job) (peak float64) {
	for more := true; more; {
		more = syncx.Sleep(ctx, 250*time.Millisecond)
		_ = j.onEach(func(at *job) error {
			peak = max(peak, directoryBytes(at.dir))
			return nil
		})
	}
	return peak
}

// addValues appends n entries at full speed. n is a multiple of costWriters.
func addValues(j *job, n int, value func() string) (time.Duration, error) {
	if j.isNATS() {
		nc, _, err := j.stream()
		if err != nil {
			return 0, err
		}
		defer nc.Close()
		return loadgen.Concurrently(costWriters, func(int) error {
			return j.publishEach(nc, n/costWriters, costDepth, func(int) (string, []byte) { return j.subject(), []byte(value()) })
		})
	}
	conns, err := load.DialMany(j.addr, costWriters)
	if err != nil {
		return 0, err
	}
	defer load.CloseAll(conns)
	return load.Each(conns, func(_ int, c *load.Conn) error {
		return c.Pipeline(n/costWriters, costDepth, func(int) []byte { return load.Command("XADD", j.key, "*", "f", value()) })
	})
}

// awaitEntries waits until each node reports n entries.
func awaitEntries(j *job, n int) (err error) {
	for deadline := time.Now().Add(readyWithin); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		err = j.onEach(func(at *job) error { return expectEntries(at, n) })
		if err == nil {
			break
		}
	}
	return err
}

func expectEntries(j *job, n int) error {
	if !j.isNATS() {
		return j.expectInt(n, "XLEN", j.key)
	}
	nc, err := nats.Connect("nats://" + j.addr)
	if err != nil {
		return err
	}
	defer nc.Close()
	js, err := nc.JetStream(nats.MaxWait(250 * time.Millisecond))
	if err != nil {
		return err
	}
	return j.countMessages(js, n)
}

func jsonEvent() string { return payload.JSON(400) }

// packedJSON runs cost/json. The explicit budget makes a release without a small tail write packs too.
func packedJSON(j *job) (ratios []float64, err error) {
	const batch, rate = 100, 20_000
	c, err := load.Dial(j.addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if _, err := c.Do("CONFIG", "SET", "stream-memory", "32mb"); err != nil {
		return nil, err
	}
	var files, entries float64
	measure := func(err error) error {
		_, unpacked := c.Do("DEBUG", "PACK", "ALL")
		size := directoryBytes(filepath.Join(j.dir, "packs"))
		packed, failed := j.info("packed_bytes")
		ratios = append(ratios, (size-files)/(float64(packed)-entries))
		files, entries = size, float64(packed)
		return errors.Join(err, unpacked, failed)
	}
	err = measure(loadgen.OpenLoop(j.scaled(200_000/batch), rate/batch, func(int, time.Time) error {
		return c.Pipeline(batch, batch, func(int) []byte { return load.Command("XADD", j.key, "*", "f", jsonEvent()) })
	}, c.Flush))
	_, failed := addValues(j, j.scaled(1_000_000/costWriters)*costWriters, jsonEvent)
	err = errors.Join(err, measure(failed))
	return ratios, err
}

// capacity runs cost/capacity on a file system in memory. It counts the entries up to the first rejected one.
func capacity(j *job) (_ []float64, err error) {
	j.shutDown()
	if err := unix.Mount("tmpfs", j.dir, "tmpfs", 0, "size=1g"); err != nil {
		return nil, fmt.Errorf("a small disk is %w: mount tmpfs: %w", errNotInstalled, err)
	}
	defer func() {
		j.shutDown()
		err = errors.Join(err, unix.Unmount(j.dir, 0), j.run())
	}()
	if err := j.run(); err != nil {
		return nil, err
	}
	_, err = addValues(j, costEntries, func() string { return payload.Random(costValueBytes) })
	if err == nil || !strings.Contains(err.Error(), "MISCONF") {
		return nil, fmt.Errorf("a full disk did not cause MISCONF: %w", err)
	}
	r, err := j.do("XLEN", j.key)
	return []float64{float64(r.Int) * costValueBytes / (1 << 20)}, err
}
