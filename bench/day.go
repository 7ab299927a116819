//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/internal/loadgen"
)

const (
	// The simulated day writes 20 GB of 1,000-byte entries ("baskets"), from dayWriters clients at a total of dayRate per second, in
	// pipelines of dayDepth.
	dayBaskets = 20_000_000
	dayRate    = 30_000
	dayWriters = 6
	dayDepth   = 100
	// probeRate is the number of unpipelined XADDs per second whose latency is measured.
	probeRate  = 100
	probeConns = 20
)

func dayCase() *testCase {
	seconds := func(name string) metric { return metric{name: name, unit: "s", lower: true} }
	memory := func(name string) metric {
		return metric{name: name, unit: "MiB", lower: true, limit: 1.1 * (diskMemory >> 20)}
	}
	return clusterCase(testCase{
		name: "disk/three/day", title: "3 nodes with maxmemory 1 GB: 20 GB are written at up to 30 MB/s, with a rolling restart; then a backup", rounds: 1,
		metrics: []metric{
			{name: "written", unit: "MB/s"}, {name: "p99 of XADD, median minute", unit: "ms", lower: true}, {name: "worst minute", unit: "ms", lower: true},
			memory("largest node"), seconds("backup"), memory("its command"), seconds("restore --partitions 3"), memory("its command"),
			seconds("recover"), memory("its command"),
		},
		measure: (*job).day,
	})
}

// day is the state of the case disk/three/day, which simulates a day of writes to a three-node cluster.
type day struct {
	*job
	began            time.Time
	minute           time.Duration // length of a simulated minute; shorter with a small -scale
	acked, uncertain atomic.Int64  // number of acknowledged entries, and of those whose outcome is unknown

	mu        sync.Mutex  // guards the fields below
	latencies [][]float64 // probe latencies in ms, by the minute in which they were scheduled
	restarts  []time.Duration
	peakRSS   float64 // peak RSS of any node
}

func (j *job) day() ([]float64, error) {
	// The three nodes share one disk. With the default snapshot-log-bytes, their snapshots would consume most of it.
	for _, s := range j.members {
		defer func(args []string) { s.args = args }(s.args)
		s.args = append(slices.Clone(s.args), "--maxmemory", strconv.Itoa(j.memoryLimit()), "--snapshot-log-bytes", "1gb")
	}
	if err := errors.Join(j.setOwn("stream-memory", "auto"), j.restartAll(func() error { return nil })); err != nil {
		return nil, err
	}
	d := &day{job: j, began: time.Now(), minute: time.Duration(min(j.bench.scale, 1) * float64(time.Minute))}
	over := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() { d.watchMemory(over) })
	stop := sync.OnceFunc(func() { close(over); watching.Wait() })
	defer stop()
	if err := d.runLoad(); err != nil {
		return nil, err
	}
	rate, p99 := float64(d.acked.Load())*basketBytes/1e6/time.Since(d.began).Seconds(), d.byMinute()
	fmt.Fprintf(os.Stderr, "  p99 by the minute, ms: %.0f; restarts at %v\n", p99, d.restarts)
	if path := j.bench.dayPlot; path != "" {
		if err := writeDayPlot(path, p99, d.restarts, d.minute); err != nil {
			return nil, err
		}
	}
	offline, err := d.saveAndRestore()
	stop()
	return append([]float64{rate, median(p99), slices.Max(p99), d.peakRSS / (1 << 20)}, offline...), err
}

// runLoad writes all entries of the simulated day, with a rolling restart halfway through.
func (d *day) runLoad() error {
	total := int64(d.scaled(dayBaskets))
	done := func() bool { return d.acked.Load() >= total }
	_, err := loadgen.Concurrently(dayWriters+probeConns+1, func(i int) error {
		switch {
		case i < dayWriters:
			return d.send(i, dayRate/dayDepth/dayWriters, done, func(c *load.Conn, _ time.Time) error {
				d.uncertain.Add(dayDepth)
				err := c.Pipeline(dayDepth, dayDepth, addBasket)
				if err == nil {
					d.uncertain.Add(-dayDepth)
					d.acked.Add(dayDepth)
				}
				return err
			})
		case i < dayWriters+probeConns:
			return d.send(i, probeRate/probeConns, done, d.probe)
		}
		return d.rollingRestart(total)
	})
	if err != nil {
		return err
	}
	return d.onEach(func(at *job) error {
		r, err := at.do("XLEN", longStream)
		if least := d.acked.Load(); err == nil && (r.Int < least || r.Int > least+d.uncertain.Load()) {
			err = fmt.Errorf("%d entries, and %d were acknowledged", r.Int, least)
		}
		return err
	})
}

// send invokes call at a fixed rate until done returns true. A failed call is retried through the next node.
func (d *day) send(node, rate int, done func() bool, call func(*load.Conn, time.Time) error) error {
	var c *load.Conn
	gap := time.Second / time.Duration(rate)
	for due := d.began.Add(rand.N(gap)); !done(); due = due.Add(gap) {
		time.Sleep(time.Until(due))
		for began, err := time.Now(), error(nil); ; node++ {
			if c == nil {
				c, err = load.Dial(d.members[node%len(d.members)].addr)
			}
			if err == nil {
				err = call(c, due)
				if err == nil {
					break
				}
				c.Close()
			}
			c = nil
			if time.Since(began) > stableTimeout {
				return err
			}
			time.Sleep(time.Millisecond)
		}
	}
	if c != nil {
		c.Close()
	}
	return nil
}

func (d *day) probe(c *load.Conn, due time.Time) error {
	if _, err := c.Call(d.add()); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	minute := int(due.Sub(d.began) / d.minute)
	for len(d.latencies) <= minute {
		d.latencies = append(d.latencies, nil)
	}
	d.latencies[minute] = append(d.latencies[minute], time.Since(due).Seconds()*1000)
	return nil
}

func (d *day) byMinute() (p99 []float64) {
	for _, took := range d.latencies {
		slices.Sort(took)
		if len(took) > 0 {
			p99 = append(p99, took[len(took)*99/100])
		}
	}
	return p99
}

// rollingRestart restarts one node each at 40, 55 and 70 % of the total writes.
func (d *day) rollingRestart(total int64) error {
	for i, s := range d.members {
		for d.acked.Load() < total*int64(40+15*i)/100 {
			time.Sleep(10 * time.Millisecond)
			if time.Since(d.began) > 2*time.Hour {
				return errors.New("the writers have stopped")
			}
		}
		d.restarts = append(d.restarts, time.Since(d.began).Round(time.Second))
		s.shutDown()
		if err := s.run(); err != nil {
			return err
		}
		for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
			if _, err := s.do("XLEN", longStream); err == nil {
				break
			} else if time.Since(began) > readyWithin {
				return err
			}
		}
	}
	return nil
}

func (d *day) watchMemory(over <-chan struct{}) {
	for {
		select {
		case <-over:
			return
		case <-time.After(100 * time.Millisecond):
		}
		for _, s := range d.members {
			if rss, err := s.info("used_memory_rss"); err == nil { // fails while the node restarts
				d.peakRSS = max(d.peakRSS, float64(rss))
			}
		}
	}
}

// saveAndRestore takes a backup, restores it, and recovers a node's data directory. It returns the seconds and peak MiB of each
// command.
func (d *day) saveAndRestore() (values []float64, err error) {
	file, made := filepath.Join(d.bench.dir, "day.backup"), filepath.Join(d.bench.dir, "day")
	measure := func(args ...string) error {
		defer os.RemoveAll(made)
		began, cmd := time.Now(), exec.Command(d.bench.millrace, args...)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("millrace %s: %w: %s", args[0], err, out)
		}
		values = append(values, time.Since(began).Seconds(), float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)/1024)
		return nil
	}
	node, err := d.follower()
	if err != nil {
		return nil, err
	}
	if err := errors.Join(measure("backup", "--addr", node.addr, "--to", file, "--fast"), measure("restore", file, "--dir", made, "--partitions", "3"), os.Remove(file)); err != nil {
		return nil, err
	}
	err = d.restartAll(func() error { return measure("recover", "--dir", node.dir, "--to", made) })
	return values, err
}

// restartAll stops all nodes, calls meanwhile, and restarts them.
func (j *job) restartAll(meanwhile func() error) error {
	for _, s := range j.members {
		s.shutDown()
	}
	err := meanwhile()
	_, failed := loadgen.Concurrently(len(j.members), func(i int) error { return j.members[i].run() }) // concurrently, because no node is ready without a quorum
	return errors.Join(err, failed, j.awaitStable())
}
