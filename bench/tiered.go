//go:build linux

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

const (
	// randomBytes is the size of the incompressible values of the tiered/... cases.
	randomBytes = 1000
	// coldEntries is the length of the stream that fillCold writes.
	coldEntries = 1_000_000
)

// tieredCases measure tiered storage with small streams and with random access.
func tieredCases() []*testCase {
	cost := func(name, unit string) metric { return metric{name: name, unit: unit, lower: true} }
	rejected := metric{name: "rejected", unit: "XADDs", lower: true, zero: true}
	writes := []metric{rejected, {name: "accepted", unit: "XADDs/s"}, cost("peak RSS", "MB"), cost("written to disk / added", "x")}
	var waits []metric
	for _, name := range []string{"XCLAIM", "XAUTOCLAIM", "XDEL"} {
		waits = append(waits, metric{name: name + ", disk reads that blocked the partition", unit: "reads", lower: true, zero: true},
			cost(name+", longest XADD of another client", "ms"))
	}
	all := []*testCase{{
		name: "tiered/small", title: "100,000 streams of 1 to 50 KB, written round-robin, maxmemory 256mb, fsync always",
		mode: always, fresh: true, rounds: 1, measure: tiered(tieredJob.smallStreams),
		metrics: slices.Concat(writes, []metric{
			cost("disk space", "MB"), cost("after deleting every second stream", "MB"), cost("that space / remaining values", "x"),
		}),
	}, {
		name: "tiered/medium", title: "3,000 streams of 100 KB, written round-robin, maxmemory 200mb, fsync always",
		mode: always, fresh: true, rounds: 1, metrics: writes,
		measure: func(j *job) ([]float64, error) {
			return tieredJob{j}.writeCosts(newStreamSet(j.scaled(3000), 1, func(int) int { return 100 }), 200<<20)
		},
	}, {
		name: "tiered/idle", title: "1M idle streams of 20 KB, maxmemory 1gb, loaded with fsync no",
		mode: never, fresh: true, rounds: 1, measure: tiered(tieredJob.idleStreams),
		metrics: []metric{
			rejected, cost("RSS", "MB"), {name: "XRANGE - + of a random stream, 50 connections", unit: "reads/s"},
			cost("disk reads per XRANGE", "reads"), cost("memory per stream", "bytes"),
		},
	}, {
		name: "tiered/point", title: "one random cold entry of a 1 GB stream, from the page cache, 50 connections, loaded with fsync no",
		mode: never, rounds: 3, setup: fillCold, measure: tiered(tieredJob.readColdEntries),
		metrics: []metric{{unit: "reads/s"}, cost("p50", "ms"), {name: "cached entries", unit: "reads/s"}},
	}}
	for _, c := range all {
		all = append(all, withKvrocks(*c))
	}
	return append(append(all, packingCases(1)...), &testCase{
		name: "tiered/scattered", title: "commands on 1,000 scattered cold entries of a 1 GB stream",
		mode: always, fresh: true, rounds: 1, setup: fillCold, measure: tiered(tieredJob.scatteredCommands), metrics: waits,
	})
}

// withKvrocks returns a case with Kvrocks as its peer. It is a separate case because Kvrocks needs many minutes to load the same data.
func withKvrocks(c testCase) *testCase {
	c.name = "kvrocks/" + c.name
	c.title += "; Kvrocks with rocksdb.write_options.sync " + kvrocksSync(c.mode) + " and its default caches"
	c.peers = []kind{kvrocks}
	return &c
}

// tieredJob is a round of a tiered/... case.
type tieredJob struct{ *job }

// tiered adapts a method of tieredJob to testCase.measure.
func tiered(measure func(tieredJob) ([]float64, error)) func(*job) ([]float64, error) {
	return func(j *job) ([]float64, error) { return measure(tieredJob{j}) }
}

func randomValue() string { return payload.Random(randomBytes) }

// onFifty runs work on 50 connections, and returns the elapsed seconds.
func (j tieredJob) onFifty(work func(i int, c *load.Conn) error) (float64, error) {
	conns, err := load.DialMany(j.addr, 50)
	if err != nil {
		return 0, err
	}
	defer load.CloseAll(conns)
	took, err := load.Each(conns, work)
	return took.Seconds(), err
}

// streamSet is a workload that writes many streams, and the record of what the server accepted.
type streamSet struct {
	order    []int32        // the stream of each XADD
	lengths  []atomic.Int32 // accepted entries, by stream
	rejected atomic.Int64   // XADDs that failed with OOM
}

// newStreamSet plans n streams of the given lengths. They are written round-robin, burst entries at a time.
func newStreamSet(n, burst int, length func(stream int) int) *streamSet {
	s := &streamSet{lengths: make([]atomic.Int32, n)}
	for written := 0; ; written += burst {
		before := len(s.order)
		for stream := range n {
			for range min(burst, length(stream)-written) {
				s.order = append(s.order, int32(stream))
			}
		}
		if len(s.order) == before {
			return s
		}
	}
}

func streamKey(stream int) string { return "stream:" + strconv.Itoa(stream) }

// add appends an entry to each of the streams, in one pipeline.
func (s *streamSet) add(c *load.Conn, streams []int32) error {
	for _, stream := range streams {
		if err := c.Send(load.Command("XADD", streamKey(int(stream)), "*", "f", randomValue())); err != nil {
			return err
		}
	}
	if err := c.Flush(); err != nil {
		return err
	}
	for _, stream := range streams {
		_, err := c.Receive()
		switch {
		case err == nil:
			s.lengths[stream].Add(1)
		case strings.HasPrefix(err.Error(), "OOM "):
			s.rejected.Add(1)
		default:
			return err
		}
	}
	return nil
}

// writeStreams runs the workload with the given maxmemory, which it scales, and returns the elapsed seconds. It does not retry a
// rejected XADD.
func (j tieredJob) writeStreams(s *streamSet, maxmemory int) (float64, error) {
	const depth = 20
	if err := j.setOwn("maxmemory", strconv.Itoa(max(j.scaled(maxmemory), minMemory))); err != nil {
		return 0, err
	}
	var next atomic.Int64
	return j.onFifty(func(_ int, c *load.Conn) error {
		for {
			from := int(next.Add(depth)) - depth
			if from >= len(s.order) {
				return nil
			}
			if err := s.add(c, s.order[from:min(from+depth, len(s.order))]); err != nil {
				return err
			}
		}
	})
}

// verifyLengths checks that the server holds the entries that it accepted.
func (j tieredJob) verifyLengths(s *streamSet) error {
	_, err := j.onFifty(func(first int, c *load.Conn) error {
		for stream := first; stream < len(s.lengths); stream += 50 {
			r, err := c.Do("XLEN", streamKey(stream))
			if err != nil {
				return err
			}
			if want := int64(s.lengths[stream].Load()); r.Int != want {
				return fmt.Errorf("%s has %d entries, not %d", streamKey(stream), r.Int, want)
			}
		}
		return nil
	})
	return err
}

// writeCosts runs the workload. It returns the rejected XADDs, the rate of the others, the peak RSS and the write amplification. The
// last two include the background work that follows the workload.
func (j tieredJob) writeCosts(s *streamSet, maxmemory int) ([]float64, error) {
	took, err := j.writeStreams(s, maxmemory)
	if err != nil {
		return nil, err
	}
	j.stableDiskSpace(3 * time.Second)
	peakKiB, err := j.procValue("status", "VmHWM")
	written, failed := j.procValue("io", "write_bytes")
	rejected := float64(s.rejected.Load())
	accepted := float64(len(s.order)) - rejected
	return []float64{rejected, accepted / took, peakKiB * 1024 / 1e6, written / (accepted * randomBytes)}, errors.Join(err, failed, j.verifyLengths(s))
}

// stableDiskSpace returns the size of the data directory once it has been constant for the given time, or after 20 times that time.
func (j tieredJob) stableDiskSpace(quiet time.Duration) float64 {
	began := time.Now()
	size, changed := directoryBytes(j.dir), began
	if j.bench.scale < 0.01 { // a smoke test; other runs need the full time, because the servers' timers do not scale
		return size
	}
	for time.Since(changed) < quiet && time.Since(began) < 20*quiet {
		time.Sleep(250 * time.Millisecond)
		if now := directoryBytes(j.dir); now != size {
			size, changed = now, time.Now()
		}
	}
	return size
}

// smallStreams runs tiered/small. It requests no snapshot or compaction: each server must reclaim space automatically.
func (j tieredJob) smallStreams() ([]float64, error) {
	n := j.scaled(100_000)
	s := newStreamSet(n, 1, func(stream int) int { return 1 + stream/2%50 })
	values, err := j.writeCosts(s, 256<<20)
	if err != nil {
		return nil, err
	}
	before := directoryBytes(j.dir)
	var odd []string
	remaining := 0.0
	for stream := range n {
		if stream%2 == 1 {
			odd = append(odd, streamKey(stream))
			s.lengths[stream].Store(0)
		}
		remaining += float64(s.lengths[stream].Load()) * randomBytes
	}
	for keys := range slices.Chunk(odd, 100) {
		if _, err := j.do(append([]string{"DEL"}, keys...)...); err != nil {
			return nil, err
		}
	}
	after := j.stableDiskSpace(15 * time.Second)
	return append(values, before/1e6, after/1e6, after/remaining), j.verifyLengths(s)
}

// idleStreams runs tiered/idle. It ignores the streams of which the server accepted no entry.
func (j tieredJob) idleStreams() ([]float64, error) {
	s := newStreamSet(j.scaled(1_000_000), 20, func(int) int { return 20 })
	empty, err := j.packedMemory()
	if err != nil {
		return nil, err
	}
	if _, err := j.writeStreams(s, 1<<30); err != nil {
		return nil, err
	}
	var stored []int
	for stream := range s.lengths {
		if s.lengths[stream].Load() > 0 {
			stored = append(stored, stream)
		}
	}
	full, err := j.packedMemory()
	rss, failed := j.rss()
	before, unknown := j.ownInfo("pack_reads")
	if err := errors.Join(err, failed, unknown); err != nil {
		return nil, err
	}
	// Few streams are read twice, so that the cache does not hide the disk reads.
	rate, latencies, err := j.randomRanges(len(stored)/10, func() ([]byte, int) {
		stream := stored[rand.IntN(len(stored))]
		return load.Command("XRANGE", streamKey(stream), "-", "+"), int(s.lengths[stream].Load())
	})
	after, unknown := j.ownInfo("pack_reads")
	values := []float64{float64(s.rejected.Load()), rss / 1e6, rate}
	if j.kind == millrace {
		values = append(values, (after-before)/float64(len(latencies)), (full-empty)/float64(len(stored)))
	}
	return values, errors.Join(err, unknown)
}

// ownInfo returns a field of INFO if the server is the Millrace under test, and 0 on a baseline server.
func (j *job) ownInfo(field string) (float64, error) {
	if j.kind != millrace {
		return 0, nil
	}
	n, err := j.info(field)
	return float64(n), err
}

// packedMemory moves Millrace's entries to disk, and returns the memory that is still in use, without garbage and the pack cache.
func (j tieredJob) packedMemory() (float64, error) {
	if err := errors.Join(j.packAll(), j.doOwn("MEMORY", "PURGE")); err != nil {
		return 0, err
	}
	used, err := j.ownInfo("used_memory")
	cached, failed := j.ownInfo("pack_cache_bytes")
	return used - cached, errors.Join(err, failed)
}

// packAll moves Millrace's entries to disk. It waits for a running snapshot, which keeps them in memory.
func (j tieredJob) packAll() error {
	if j.kind != millrace {
		return nil
	}
	return errors.Join(j.doOwn("DEBUG", "PACK", "ALL"), j.awaitSnapshot())
}

// randomRanges sends about n commands, and returns their rate and their latencies in ms. next returns an XRANGE command, and the
// number of entries that it must find.
func (j tieredJob) randomRanges(n int, next func() ([]byte, int)) (float64, []float64, error) {
	each := max(n/50, 1)
	latencies := make([]float64, 50*each)
	took, err := j.onFifty(func(i int, c *load.Conn) error {
		for k := range each {
			command, want := next()
			began := time.Now()
			r, err := c.Call(command)
			if err != nil {
				return err
			}
			if len(r.Elems) != want {
				return fmt.Errorf("XRANGE returned %d entries, not %d", len(r.Elems), want)
			}
			latencies[i*each+k] = time.Since(began).Seconds() * 1000
		}
		return nil
	})
	return float64(len(latencies)) / took, latencies, err
}

// setStreamMemory sets stream-memory to a size, which it scales.
func (j tieredJob) setStreamMemory(size int) error {
	return j.setOwn("stream-memory", strconv.Itoa(max(j.scaled(size), 1<<20)))
}

// fillCold writes a stream that is about 60 times as large as the pack cache, and moves it to disk.
func fillCold(on *job) error {
	j := tieredJob{on}
	return errors.Join(j.setStreamMemory(128<<20), j.fillUp(longStream, 0, j.scaled(coldEntries), randomValue), j.packAll())
}

// readColdEntries runs tiered/point. Reading only a few entries, which stay cached, shows what the client and the network allow.
func (j tieredJob) readColdEntries() ([]float64, error) {
	if err := readFiles(j.dir); err != nil {
		return nil, err
	}
	read := func(entries int) (float64, []float64, error) {
		return j.randomRanges(j.scaled(100_000), func() ([]byte, int) {
			id := strconv.Itoa(1+rand.IntN(entries)) + "-1"
			return load.Command("XRANGE", longStream, id, id), 1
		})
	}
	rate, latencies, err := read(j.scaled(coldEntries))
	limit, _, failed := read(j.scaled(100))
	return []float64{rate, median(latencies), limit}, errors.Join(err, failed)
}

// readFiles loads the files in a directory into the page cache. The server may delete some meanwhile.
func readFiles(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			_, err = os.ReadFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// scatteredIDs returns evenly spaced IDs from one third of the stream of fillCold.
func (j tieredJob) scatteredIDs(third int) []string {
	span := j.scaled(coldEntries) / 3
	ids := make([]string, j.scaled(1000))
	for i := range ids {
		ids[i] = strconv.Itoa(1+third*span+i*span/len(ids)) + "-1"
	}
	return ids
}

// scatteredCommands runs tiered/scattered. Each command has its own part of the stream, so that it finds nothing in the cache.
func (j tieredJob) scatteredCommands() ([]float64, error) {
	claimed, idle, deleted := j.scatteredIDs(0), j.scatteredIDs(1), j.scatteredIDs(2)
	if err := j.leaveColdPending(slices.Concat(claimed, idle)); err != nil {
		return nil, err
	}
	var values []float64
	for _, command := range [][]string{
		append([]string{"XCLAIM", longStream, group, "new", "0"}, claimed...),
		{"XAUTOCLAIM", longStream, group, "new", "0", idle[0], "COUNT", strconv.Itoa(len(idle))},
		append([]string{"XDEL", longStream}, deleted...),
	} {
		before, err := j.ownInfo("pack_apply_waits")
		longest, failed := j.longestWait(command, j.add())
		after, unknown := j.ownInfo("pack_apply_waits")
		if err := errors.Join(err, failed, unknown); err != nil {
			return nil, fmt.Errorf("%s: %w", command[0], err)
		}
		values = append(values, after-before, longest[0])
	}
	return values, errors.Join(j.expectInt(j.scaled(coldEntries)-len(deleted), "XLEN", longStream),
		j.expectInt(len(claimed)+len(idle), "XGROUP", "DELCONSUMER", longStream, group, "new"))
}

// leaveColdPending makes entries pending, and restarts the server from a snapshot to empty the pack cache.
func (j tieredJob) leaveColdPending(ids []string) error {
	claim := slices.Concat([]string{"XCLAIM", longStream, group, "old", "0"}, ids, []string{"FORCE", "JUSTID"})
	if err := errors.Join(j.doOwn("XGROUP", "CREATE", longStream, group, "$"), j.doOwn(claim...), j.awaitSnapshot(), j.doOwn("SAVE")); err != nil {
		return err
	}
	j.shutDown()
	return j.run()
}
