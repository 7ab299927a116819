//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
	"github.com/millrace-io/millrace/storage/vfs"
)

// packingCases measure what tiered storage costs XADD, on one node or on three.
func packingCases(nodes int) (all []*testCase) {
	for _, size := range []int{100, randomBytes} {
		measure := func(j *job) ([]float64, error) { return tieredJob{j}.packingCost(size, nodes) }
		c := &testCase{
			name: fmt.Sprint("tiered/xadd/", size), title: fmt.Sprintf("XADD of %d bytes to one stream, 50 connections, depth 16", size),
			mode: always, measure: measure,
			metrics: []metric{
				{name: "in memory", unit: "XADDs/s"}, {name: "stream-memory 16mb / in memory", unit: "x", minimum: 0.9},
				{name: "in memory while a file receives the same bytes / in memory", unit: "x"},
			},
		}
		if nodes > 1 {
			c.name, c.title, c.metrics[1].minimum = fmt.Sprint("tiered/three/xadd/", size), "3 nodes: "+c.title, 0.85
			c.measure = func(j *job) ([]float64, error) { return j.throughLeader(measure) }
			c = clusterCase(*c)
		}
		all = append(all, c)
	}
	return all
}

// packingCost runs the three variants of packingCases. Their order rotates between rounds.
func (j tieredJob) packingCost(size, nodes int) ([]float64, error) {
	const inMemory, packing, copying = 0, 1, 2
	var rates [3]float64
	for turn := range rates {
		variant, copies := (turn+j.round)%len(rates), 0
		err := errors.Join(j.deleteKey(j.key), j.setOwn("stream-memory", "all"), j.awaitSnapshot(), j.doOwn("SAVE"))
		switch variant {
		case packing:
			err = errors.Join(err, j.setStreamMemory(16<<20))
		case copying:
			copies = nodes
		}
		if err == nil {
			rates[variant], err = j.addRandom(size, copies)
		}
		if err != nil {
			return nil, err
		}
	}
	return []float64{rates[inMemory], rates[packing] / rates[inMemory], rates[copying] / rates[inMemory]}, nil
}

// addRandom returns the rate of XADD. Meanwhile it writes so many copies of the values to a file.
func (j tieredJob) addRandom(size, copies int) (float64, error) {
	each := j.scaled(300_000_000 / (size + 300) / 50)
	var owed atomic.Int64
	ctx, stop := context.WithCancel(context.Background())
	written := make(chan error)
	go func() { written <- writeOwed(ctx, j.dir+".copy", &owed) }()
	took, err := j.onFifty(func(_ int, c *load.Conn) error {
		return c.Pipeline(each, 16, func(int) []byte {
			owed.Add(int64(size * copies))
			return load.Command("XADD", j.key, "*", "f", payload.Random(size))
		})
	})
	stop()
	return float64(50*each) / took, errors.Join(err, <-written, j.expectInt(50*each, "XLEN", j.key))
}

// writeOwed makes a temporary file as large as owed, with large synced writes, until ctx ends.
func writeOwed(ctx context.Context, path string, owed *atomic.Int64) error {
	f, err := vfs.OS().OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	step := []byte(payload.Random(4 << 20))
	for size := int64(0); err == nil && ctx.Err() == nil; {
		if owed.Load() < size+int64(len(step)) {
			time.Sleep(5 * time.Millisecond)
			continue
		}
		_, err = f.WriteSync(step, size)
		size += int64(len(step))
	}
	return errors.Join(err, f.Close(), os.Remove(path))
}
