//go:build linux

package main

import (
	"fmt"
	"strconv"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
	"github.com/millrace-io/millrace/internal/loadgen"
)

// deliveryCases measure the latency from an entry's scheduled send time until a consumer receives it, and until XADD returns.
func deliveryCases() []*testCase {
	metrics := []metric{
		{name: "p50", unit: "ms", lower: true, goal: 1.0},
		{name: "p99", unit: "ms", lower: true, goal: 1.0},
		{name: "p99 of XADD", unit: "ms", lower: true, goal: 1.0},
	}
	return []*testCase{{
		name: "delivery", title: "produce to deliver at half of Redis' maximum rate, fsync always", mode: always, peers: []kind{redis},
		metrics: metrics,
		measure: func(j *job) ([]float64, error) {
			rate, err := j.bench.halfOfRedis()
			if err != nil {
				return nil, err
			}
			return j.deliverAt(rate, j.scaled(int(rate*4)))
		},
	}, {
		name: "delivery/fixed", title: "produce to deliver at 10,000 entries/s, fsync always", mode: always, peers: []kind{redis},
		metrics: metrics,
		measure: func(j *job) ([]float64, error) { return j.deliverAt(10_000, j.scaled(50_000)) },
	}}
}

// newHistogram returns a histogram for microseconds up to ten minutes.
func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, 600e6, 3) }

func milliseconds(h *hdrhistogram.Histogram, quantile float64) float64 {
	return float64(h.ValueAtQuantile(quantile)) / 1000
}

// withoutRedis is the send rate to use if Redis is not installed.
const withoutRedis = 20_000

// halfOfRedis returns half the XADD rate that Redis reaches without pipelining. The rate is measured once per run.
func (b *bench) halfOfRedis() (float64, error) {
	if b.half != 0 {
		return b.half, nil
	}
	if b.redis == "" {
		b.half = withoutRedis
		return b.half, nil
	}
	s, err := b.start(redis, always, 0)
	if err != nil {
		return 0, err
	}
	defer s.stop()
	j := &job{server: s, bench: b, key: "half"}
	rates, err := j.xadd(50, 1)
	if err != nil {
		return 0, err
	}
	b.half = rates[0] / 2
	return b.half, nil
}

// deliverAt sends n entries at a fixed rate, without waiting for replies. One consumer of a group
// receives and acknowledges them. It returns the metrics of deliveryCases.
func (j *job) deliverAt(rate float64, n int) ([]float64, error) {
	if _, err := j.do("XGROUP", "CREATE", j.key, group, "0", "MKSTREAM"); err != nil {
		return nil, err
	}
	conns, err := load.DialMany(j.addr, 3)
	if err != nil {
		return nil, err
	}
	defer load.CloseAll(conns)
	delivered, appended := newHistogram(), newHistogram()
	sent := make(chan time.Time, n)
	base := time.Now()
	producer := conns[0]
	_, err = load.Each(conns, func(i int, c *load.Conn) error {
		switch i {
		case 0:
			return loadgen.OpenLoop(n, rate, func(_ int, due time.Time) error {
				sent <- due
				return c.Send(load.Command("XADD", j.key, "*", "t", strconv.FormatInt(int64(due.Sub(base)), 10), "f", payload.Small()))
			}, c.Flush)
		case 1:
			return recordReplies(producer, n, sent, appended)
		}
		return j.record(c, n, base, delivered)
	})
	return []float64{milliseconds(delivered, 50), milliseconds(delivered, 99), milliseconds(appended, 99)}, err
}

// recordReplies receives n replies, and records the latency of each. sent yields the scheduled send times.
func recordReplies(c *load.Conn, n int, sent <-chan time.Time, h *hdrhistogram.Histogram) error {
	for range n {
		if _, err := c.Receive(); err != nil {
			return err
		}
		if err := h.RecordValue(max(1, time.Since(<-sent).Microseconds())); err != nil {
			return err
		}
	}
	return nil
}

// record receives n entries and records the latency of each.
func (j *job) record(c *load.Conn, n int, base time.Time, h *hdrhistogram.Histogram) error {
	read := load.Command("XREADGROUP", "GROUP", group, "c", "COUNT", "1000", "BLOCK", "10000", "STREAMS", j.key, ">")
	for got := 0; got < n; {
		r, err := c.Call(read)
		if err != nil {
			return err
		}
		now := time.Since(base)
		if r.Null {
			return fmt.Errorf("nothing was delivered for 10 seconds, %d of %d so far", got, n)
		}
		ids := entryIDs(r)
		for _, e := range r.Elems[0].Elems[1].Elems {
			due, err := strconv.ParseInt(e.Elems[1].Elems[1].Text, 10, 64)
			if err != nil {
				return err
			}
			if err := h.RecordValue(max(1, (int64(now)-due)/1000)); err != nil {
				return err
			}
		}
		got += len(ids)
		if _, err := c.Do(append([]string{"XACK", j.key, group}, ids...)...); err != nil {
			return err
		}
	}
	return j.expectPending(0, j.key, group)
}
