//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

// replayBytes is the size of the stream of the cost/replay/... cases.
const replayBytes = 400 << 20

// coldSpeedCases compare the speed with default settings with that of a release that keeps the entries in memory.
func coldSpeedCases() []*testCase {
	rate := func(name string, goal float64) metric { return metric{name: name, unit: "entries/s", goal: goal} }
	p99 := func(name string) metric {
		return metric{name: "p99 of XADD beside " + name + " / quiet", unit: "x", lower: true, limit: 3}
	}
	all := []*testCase{{
		name: "cost/xadd", title: "XADD of 100 random bytes to a stream of 64 MB, 50 connections", fresh: true, measure: addBeyondTail,
		metrics: []metric{rate("depth 1", 0.95), rate("depth 16", 0.95), rate("depth 128", 0.95)},
	}, {
		name: "cost/trim", title: "XADD of 100 random bytes to a stream that is capped at 2M entries, 50 connections, depth 16",
		setup: func(j *job) error { return j.fillUp(longStream, 0, j.scaled(trimmedEntries), incompressible) }, measure: addAndTrim,
		metrics: []metric{rate("MAXLEN ~", 0.95), rate("MAXLEN =", 0.95)},
	}, {
		name: "cost/workers", title: "8 workers keep up with a producer of JSON events, in a stream of 64 MB", fresh: true,
		measure: func(j *job) ([]float64, error) { return keepUp(j, true) }, metrics: []metric{rate("", 0.95)},
	}, {
		name: "cost/queue", title: "the same in a stream that drops acknowledged entries", fresh: true,
		measure: func(j *job) ([]float64, error) { return keepUp(j, false) }, metrics: []metric{rate("", 0.95)},
	}}
	for _, v := range []struct {
		name  string
		size  int
		value func() string
	}{{"100", 100, incompressible}, {"1000", randomBytes, randomValue}, {"json", 400, jsonEvent}} {
		all = append(all, &testCase{
			name: "cost/replay/" + v.name, title: fmt.Sprintf("reading 400 MiB from the beginning, in entries of %d bytes", v.size),
			setup:   func(j *job) error { return j.fillUp(longStream, 0, j.scaled(replayBytes/v.size), v.value) },
			measure: func(j *job) ([]float64, error) { return replay(j, j.scaled(replayBytes/v.size)) },
			metrics: []metric{
				rate("XRANGE - +, from the disk", 0), rate("XRANGE - +", 0.8), rate("XRANGE COUNT 1000", 0.8),
				p99("XRANGE - + from the disk"), p99("XRANGE - +"), p99("a consumer"),
			},
		})
	}
	for _, c := range all {
		c.mode, c.peers = always, []kind{released}
	}
	return all
}

// exceedTail adds more entries than stay in memory, and returns their number.
func exceedTail(j *job) (int, error) {
	n := j.scaled(64_000)
	return n, j.fillUp(j.key, 0, n, randomValue)
}

// addBeyondTail runs cost/xadd.
func addBeyondTail(j *job) (rates []float64, _ error) {
	length, err := exceedTail(j)
	for _, depth := range []int{1, 16, 128} {
		each := max(j.appended(depth)/50, 1)
		took, failed := tieredJob{j}.onFifty(func(_ int, c *load.Conn) error {
			return c.Pipeline(each, depth, func(int) []byte { return load.Command("XADD", j.key, "*", "f", payload.Random(100)) })
		})
		rates, err = append(rates, float64(50*each)/took), errors.Join(err, failed)
		length += 50 * each
	}
	return rates, errors.Join(err, j.expectInt(length, "XLEN", j.key))
}

// trimmedEntries is too long for a capped stream to stay in memory.
const trimmedEntries = 2_000_000

// addAndTrim runs cost/trim.
func addAndTrim(j *job) (rates []float64, err error) {
	each, length := j.scaled(8000), j.scaled(trimmedEntries)
	for _, how := range []string{"~", "="} {
		took, failed := tieredJob{j}.onFifty(func(_ int, c *load.Conn) error {
			return c.Pipeline(each, 16, func(int) []byte {
				return load.Command("XADD", longStream, "MAXLEN", how, strconv.Itoa(length), "*", "f", payload.Random(100))
			})
		})
		rates, err = append(rates, float64(50*each)/took), errors.Join(err, failed)
	}
	return rates, errors.Join(err, j.expectInt(length, "XLEN", longStream))
}

// keepUp runs cost/workers and cost/queue. Each connection adds a batch, and then reads and acknowledges one, so no backlog forms.
func keepUp(j *job, retain bool) ([]float64, error) {
	const batch = 100
	_, err := exceedTail(j)
	_, failed := j.do("XGROUP", "CREATE", j.key, group, "$")
	if !retain && failed == nil {
		_, failed = j.do("XQ.SET", j.key, "MAXLEN", "0", "ACKED")
	}
	conns, unreachable := load.DialMany(j.addr, consumers)
	defer load.CloseAll(conns)
	if err := errors.Join(err, failed, unreachable); err != nil {
		return nil, err
	}
	batches := j.scaled(500)
	took, err := load.Each(conns, func(i int, c *load.Conn) error {
		for range batches {
			err := c.Pipeline(batch, batch, func(int) []byte { return load.Command("XADD", j.key, "*", "f", jsonEvent()) })
			r, failed := c.Do("XREADGROUP", "GROUP", group, strconv.Itoa(i), "COUNT", strconv.Itoa(batch), "STREAMS", j.key, ">")
			acked, unacked := c.Do(append([]string{"XACK", j.key, group}, entryIDs(r)...)...)
			if err := errors.Join(err, failed, unacked); err != nil || acked.Int != batch {
				return fmt.Errorf("%d of %d entries acknowledged: %w", acked.Int, batch, err)
			}
		}
		return nil
	})
	return []float64{float64(consumers*batches*batch) / took.Seconds()}, err
}

// replay runs a cost/replay/... case on a stream of n entries.
func replay(j *job, n int) (values []float64, err error) {
	add := func(value float64, failed error) { values, err = append(values, value), errors.Join(err, failed) }
	scan := func(c *load.Conn) error { return c.Skip("XRANGE", longStream, "-", "+") }
	name := fmt.Sprint("replay", j.round)
	consume := func(c *load.Conn) error { return consumeUnparsed(c, name, min(n, 100_000)) }
	_, err = j.do("XGROUP", "CREATE", longStream, name, "0")
	tieredJob{j}.stableDiskSpace(500 * time.Millisecond)
	err = errors.Join(err, j.awaitSnapshot(), evictPacks(j.dir))
	add(j.rateOf(n, scan))
	add(j.rateOf(n, scan))
	add(j.rateOf(n, func(c *load.Conn) (err error) {
		for from := 1; from <= n && err == nil; from += 1000 {
			err = c.Skip("XRANGE", longStream, strconv.Itoa(from), "+", "COUNT", "1000")
		}
		return err
	}))
	quiet, failed := j.baselineP99()
	err = errors.Join(err, failed, evictPacks(j.dir))
	for _, work := range []func(*load.Conn) error{scan, scan, consume} {
		p99, failed := j.p99During(work)
		add(p99/quiet, failed)
	}
	return values, err
}

// consumeUnparsed is like readOld for the only consumer of a new group. It discards the entries,
// because the garbage collector of this process would add to the latency that it measures.
func consumeUnparsed(c *load.Conn, group string, n int) error {
	const batch = 100
	for done := 0; done+batch <= n; done += batch {
		err := c.Skip("XREADGROUP", "GROUP", group, "alone", "COUNT", strconv.Itoa(batch), "STREAMS", longStream, ">")
		ack := append(make([]string, 0, 3+batch), "XACK", longStream, group)
		for i := range batch {
			ack = append(ack, strconv.Itoa(done+i+1)+"-1")
		}
		acked, failed := c.Do(ack...)
		if err := errors.Join(err, failed); err != nil || acked.Int != batch {
			return fmt.Errorf("%d of %d entries acknowledged: %w", acked.Int, batch, err)
		}
	}
	return nil
}

// evictPacks removes a node's pack files from the page cache.
func evictPacks(dir string) error {
	paths, err := filepath.Glob(filepath.Join(dir, "packs", "*.packs"))
	for _, path := range paths {
		f, failed := os.Open(path)
		if failed != nil {
			return failed
		}
		err = errors.Join(err, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
	}
	return err
}
