//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
	"github.com/millrace-io/millrace/internal/loadgen"
)

const (
	smallClientRate = 400              // XADDs per second
	sampledFor      = 10 * time.Second // shorter work is repeated
	dueJobs         = 300_000
	ingestStream    = "ingest"
	ingestRate      = 10_000 // entries of 1 KB per second
)

// pauseJob measures a small client beside background work.
type pauseJob struct{ keyedJob }

// background is work of the server, and its preparation. Both can be repeated.
type background struct {
	name, title   string
	prepare, work func(pauseJob) error
}

// pauseCases returns the cases for a standalone node if nodes is 0. Only those have goals.
func pauseCases(nodes int) (all []*testCase) {
	for _, b := range []background{
		{"ingest", "10 MB/s of entries, with two readers", nil, pauseJob.ingestAlone},
		{"trim", "an XTRIM of 800 MB, and snapshots", pauseJob.fillLarge, pauseJob.trimAll},
		{"snapshot", "snapshots of 3 million keys", pauseJob.fillKeys, pauseJob.takeSnapshot},
		{"compaction", "the compaction of a million cold entries to a tenth", pauseJob.fillUpdates, pauseJob.compact},
		{"backup", "backups of a million entries", pauseJob.fillBackedUp, pauseJob.backUp},
		{"orderby", "ORDERBY being set on a backlog of a million jobs", pauseJob.fillBacklog, pauseJob.sortBacklog},
		{"due", "300,000 delayed jobs that become due at once", pauseJob.scheduleJobs, pauseJob.awaitJobs},
		{"together", "backups, compaction and ingest at once", pauseJob.fillUpdates, pauseJob.allAtOnce},
	} {
		c := &testCase{
			name: "pause/" + b.name, title: "XADD at 400/s beside " + b.title, mode: always, fresh: true, rounds: 5,
			table: "A small client beside background work",
			metrics: []metric{
				{name: "quiet p99", unit: "ms", lower: true}, {name: "p99", unit: "ms", lower: true},
				{name: "p99 / quiet", unit: "x", lower: true}, {name: "longest", unit: "ms", lower: true},
				{name: "the work", unit: "s", lower: true},
			},
			measure: keyed(func(j keyedJob) ([]float64, error) { return pauseJob{j}.measure(b) }),
		}
		if nodes == 0 {
			c.metrics[2].limit, c.metrics[3].limit = 4, 50
		} else {
			alone := c.measure
			c.name, c.title, c.table, c.nodes = "cluster/"+c.name, "3 nodes: "+c.title, c.table+", on three nodes", nodes
			c.measure = func(j *job) ([]float64, error) { return j.throughLeader(alone) }
		}
		all = append(all, c)
	}
	return all
}

func (j pauseJob) measure(b background) ([]float64, error) {
	defer os.RemoveAll(j.backups()) // not earlier: deleting files delays the log
	add := func() []byte { return load.Command("XADD", "small", "*", "f", payload.Small()) }
	enough := int64(smallClientRate * j.scaledDuration(sampledFor).Seconds())
	quiet, err := j.latency(add, smallClientRate, func(h *hdrhistogram.Histogram) bool { return h.TotalCount() <= enough })
	if err != nil {
		return nil, err
	}
	beside := newHistogram()
	var took []float64
	for beside.TotalCount() <= enough {
		if b.prepare != nil {
			if err := errors.Join(b.prepare(j), j.awaitSnapshot()); err != nil {
				return nil, err
			}
		}
		began := time.Now()
		h, err := j.latencyDuring(add, smallClientRate, func(*load.Conn) error { return b.work(j) })
		if err != nil {
			return nil, err
		}
		beside.Merge(h)
		took = append(took, time.Since(began).Seconds())
	}
	usual, p99 := milliseconds(quiet, 99), milliseconds(beside, 99)
	return []float64{usual, p99, p99 / usual, milliseconds(beside, 100), median(took)}, nil
}

func (j pauseJob) ingestAlone() error {
	end := time.Now().Add(j.scaledDuration(2 * sampledFor))
	return j.ingestWhile(func() bool { return time.Now().Before(end) })
}

// ingestWhile adds entries at a fixed rate, which two readers follow.
func (j pauseJob) ingestWhile(more func() bool) error {
	conns, err := load.DialMany(j.addr, 3)
	if err != nil {
		return err
	}
	defer load.CloseAll(conns)
	const depth = 20
	var ended atomic.Bool
	_, err = load.Each(conns, func(i int, c *load.Conn) (err error) {
		if i > 0 {
			return followUntil(c, &ended)
		}
		defer ended.Store(true)
		add := func(int) []byte { return load.Command("XADD", ingestStream, "*", "f", payload.Random(1000)) }
		for err == nil && more() {
			err = loadgen.OpenLoop(ingestRate/depth/10, ingestRate/depth, func(int, time.Time) error { return c.Pipeline(depth, depth, add) }, c.Flush)
		}
		return err
	})
	return err
}

func followUntil(c *load.Conn, ended *atomic.Bool) error {
	for from := "$"; !ended.Load(); {
		r, err := c.Do("XREAD", "COUNT", "100", "BLOCK", "100", "STREAMS", ingestStream, from)
		if err != nil {
			return err
		}
		if ids := entryIDs(r); len(ids) > 0 {
			from = ids[len(ids)-1]
		}
	}
	return nil
}

func (j pauseJob) fillLarge() error {
	_, _, err := j.write(j.scaled(800_000), 1000, eachKey)
	return errors.Join(err, j.packAll(), j.takeSnapshot())
}

// trimAll takes two snapshots, because the older one still names the files. It then leaves time to free them.
func (j pauseJob) trimAll() error {
	err := errors.Join(j.doOwn("XTRIM", j.key, "MAXLEN", "0"), j.takeSnapshot(), j.takeSnapshot())
	time.Sleep(j.scaledDuration(5 * time.Second))
	return err
}

func (j pauseJob) fillKeys() error {
	keys := j.scaled(3_000_000)
	has, err := j.do("DBSIZE")
	if err != nil || int(has.Int) >= keys {
		return err
	}
	return j.fillBy("SET key:# value:#", keys)
}

func (j pauseJob) takeSnapshot() error { return j.connected(j.snapshot) }

func (j pauseJob) connected(work func(*load.Conn) error) error {
	c, err := load.Dial(j.addr)
	if err != nil {
		return err
	}
	defer c.Close()
	return work(c)
}

func (j pauseJob) fillUpdates() error {
	err := errors.Join(j.deleteKey(j.key), j.configure("XQ.SET", neverCompacts))
	_, _, writeErr := j.write(j.scaled(keyedKeys), keyedValue, func(n int) int { return n % j.scaled(keyedKeys/10) })
	return errors.Join(err, writeErr, j.packAll())
}

func (j pauseJob) compact() error {
	return j.connected(j.alterUntil("COMPACTAFTER 0", "replaced", new(time.Duration)))
}

func (j pauseJob) fillBackedUp() error { return j.fillLongStream(backedUpBeside) }

func (j pauseJob) backups() string { return filepath.Join(j.bench.dir, "pause-backups") }

func (j pauseJob) backUp() error {
	err := os.MkdirAll(j.backups(), 0o700)
	dir, tempErr := os.MkdirTemp(j.backups(), "")
	if err := errors.Join(err, tempErr); err != nil {
		return err
	}
	return j.backUpItself(dir)
}

func (j pauseJob) fillBacklog() error {
	rules := ruleJob{j.job}
	return errors.Join(j.deleteKey(j.key), rules.fillValues(j.scaled(1_000_000), 1000), rules.createGroup(group, ackWait), j.packAll())
}

// sortBacklog ends when the sub-queues have stopped growing.
func (j pauseJob) sortBacklog() error {
	err := j.configure("XQ.ALTER", "GROUP "+group+" ORDERBY k")
	for size, unchanged := int64(0), 0; err == nil && unchanged < 3; {
		time.Sleep(50 * time.Millisecond)
		var r load.Reply
		r, err = j.do("MEMORY", "USAGE", j.key)
		if unchanged++; r.Int != size {
			size, unchanged = r.Int, 0
		}
	}
	return err
}

// scheduleJobs returns when its jobs are almost due. It starts over if scheduling them takes too long.
func (j pauseJob) scheduleJobs() error {
	const ahead = 10 * time.Millisecond
	for within := j.scaledDuration(4 * time.Second); ; within *= 2 {
		at := time.Now().Add(within + ahead)
		schedule := fmt.Sprintf("XQ.SCHEDULE KEY job-# AT %d * f VALUE", at.UnixMilli())
		if err := errors.Join(j.deleteKey(j.key), j.fillBy(schedule, j.scaled(dueJobs)), j.awaitSnapshot()); err != nil {
			return err
		}
		if wait := time.Until(at) - ahead; wait > 0 {
			time.Sleep(wait)
			return nil
		}
	}
}

func (j pauseJob) awaitJobs() error {
	return j.connected(func(c *load.Conn) error {
		for {
			time.Sleep(20 * time.Millisecond)
			if r, err := c.Do("XLEN", j.key); err != nil || int(r.Int) == j.scaled(dueJobs) {
				return err
			}
		}
	})
}

// allAtOnce ends with the compaction.
func (j pauseJob) allAtOnce() error {
	var compacted atomic.Bool
	_, err := loadgen.Concurrently(3, func(i int) (err error) {
		switch i {
		case 0:
			defer compacted.Store(true)
			return j.compact()
		case 1:
			return j.ingestWhile(func() bool { return !compacted.Load() })
		}
		for err == nil && !compacted.Load() {
			err = j.backUp()
		}
		return err
	})
	return err
}
