//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
	"github.com/millrace-io/millrace/internal/loadgen"
)

const (
	keyedKeys  = 1_000_000
	keyedValue = 100 // bytes
	// neverCompacts is a COMPACTAFTER that outlasts a round.
	neverCompacts = "COMPACTBY k COMPACTAFTER 86400000"
)

// keyedCases measure UNIQUEBY and COMPACTBY. JetStream keeps one message for each subject instead.
func keyedCases() []*testCase {
	rate := []metric{{name: "with the setting", unit: "entries/s"}, {name: "with it / without", unit: "x", minimum: 0.8}}
	disk := []metric{
		{name: "disk / live data", unit: "x", lower: true, limit: 4}, {name: "written / added", unit: "x", lower: true, limit: 4},
		{name: "updates", unit: "MB/s"},
	}
	all := []*testCase{{
		name: "keyed/xadd/compacted", title: "Random updates of 100 B to a million keys, 50 connections, depth 16",
		peers: []kind{jetstream}, metrics: rate,
		measure: keyed(func(j keyedJob) ([]float64, error) { return j.addRate("COMPACTBY k", j.anyKey(keyedKeys)) }),
	}, {
		name: "keyed/xadd/unique", title: "New jobs of 100 B beside a million open ones, 50 connections, depth 16", metrics: rate,
		measure: keyed(func(j keyedJob) ([]float64, error) {
			return j.addRate("UNIQUEBY k", func(n int) int { return j.scaled(keyedKeys) + n })
		}),
	}, {
		name: "keyed/memory", title: "Memory of the index for a million keys", peers: []kind{jetstream},
		metrics: []metric{{name: "a key", unit: "B", lower: true, limit: 64}, {name: "a replaced entry", unit: "B", lower: true, limit: 16}},
		measure: keyed(keyedJob.indexMemory),
	}, {
		name: "keyed/disk/steady", title: "4 GiB of random updates to 100,000 keys of 1 KiB, COMPACTAFTER 1 s", peers: []kind{jetstream}, metrics: disk,
		measure: keyed(func(j keyedJob) ([]float64, error) { return j.diskCosts("COMPACTBY k COMPACTAFTER 1000") }),
	}, {
		name: "keyed/disk/backlog", title: "4 GiB of random updates to 100,000 keys of 1 KiB, compacted after the last", metrics: disk,
		measure: keyed(func(j keyedJob) ([]float64, error) { return j.diskCosts(neverCompacts) }),
	}, {
		name: "keyed/keep-up", title: "30 s of random updates to 50,000 keys of 1 KiB at full load, COMPACTAFTER 0",
		metrics: []metric{{name: "most replaced entries", unit: "s of updates", lower: true, limit: 3}, {name: "updates", unit: "entries/s"}},
		measure: keyed(keyedJob.replacedUnderLoad),
	}, {
		name: "keyed/background", title: "XADD at 2,000/s while a million cold entries are indexed, and compacted to a tenth",
		metrics: []metric{
			{name: "p99 while indexing / quiet", unit: "x", lower: true, limit: 3}, {name: "p99 while compacting / quiet", unit: "x", lower: true, limit: 3},
			{name: "indexing", unit: "entries/s"}, {name: "compaction", unit: "entries/s"},
			{name: "blocks read for a cold XQ.LATEST", unit: "blocks", lower: true, limit: 1},
		},
		measure: keyed(keyedJob.background),
	}}
	for _, c := range all {
		c.mode, c.fresh, c.rounds = always, true, 5
	}
	return all
}

type keyedJob struct{ tieredJob }

func keyed(measure func(keyedJob) ([]float64, error)) func(*job) ([]float64, error) {
	return func(j *job) ([]float64, error) { return measure(keyedJob{tieredJob{j}}) }
}

// keyChooser returns the number of the key for entry n.
type keyChooser func(n int) int

func eachKey(n int) int { return n }

func (j keyedJob) anyKey(keys int) keyChooser {
	return func(int) int { return rand.IntN(j.scaled(keys)) }
}

func keyName(n int) string { return fmt.Sprintf("customer-%08d", n) }

// write adds about n entries with random values, and returns their number and rate.
func (j keyedJob) write(n, size int, key keyChooser) (added int, rate float64, err error) {
	each := max(n/publishers, 1)
	if j.isNATS() {
		took, err := j.publishToSubjects(each, size, key)
		return each * publishers, float64(each*publishers) / took.Seconds(), err
	}
	took, err := j.onFifty(func(conn int, c *load.Conn) error {
		return c.Pipeline(each, 16, func(i int) []byte {
			return load.Command("XADD", j.key, "*", "k", keyName(key(conn*each+i)), "v", payload.Random(size))
		})
	})
	return each * publishers, float64(each*publishers) / took, err
}

// publishToSubjects is the counterpart of write for JetStream. It creates the stream if necessary.
func (j keyedJob) publishToSubjects(each, size int, key keyChooser) (time.Duration, error) {
	clients := make([]*nats.Conn, publishers)
	for i := range clients {
		c, err := nats.Connect("nats://" + j.addr)
		if err != nil {
			return 0, err
		}
		defer c.Close()
		clients[i] = c
	}
	if err := j.createStream(clients[0], natsjs.StreamConfig{Subjects: []string{"keys.*"}, MaxMsgsPerSubject: 1}); err != nil {
		return 0, err
	}
	return loadgen.Concurrently(publishers, func(conn int) error {
		return j.publishEach(clients[conn], each, 16, func(i int) (string, []byte) {
			return "keys." + keyName(key(conn*each+i)), []byte(payload.Random(size))
		})
	})
}

func (j keyedJob) configure(command, settings string) error {
	return j.doOwn(append([]string{command, j.key}, strings.Fields(settings)...)...)
}

// addRate compares a stream with some settings to a plain one. Their order alternates between rounds.
func (j keyedJob) addRate(settings string, key keyChooser) ([]float64, error) {
	variants, rates := []string{settings, ""}, make([]float64, 2)
	if j.isNATS() {
		variants = variants[:1]
	}
	for turn := range variants {
		variant := (turn + j.round) % len(variants)
		err := errors.Join(j.doOwn("DEL", j.key), j.configure("XQ.SET", variants[variant]))
		filled, _, fillErr := j.write(j.scaled(keyedKeys), keyedValue, eachKey)
		added, rate, addErr := j.write(j.scaled(2*keyedKeys), keyedValue, key)
		if err := errors.Join(err, fillErr, addErr); err != nil || j.isNATS() {
			return []float64{rate}, err
		}
		if err := errors.Join(j.expectInt(filled+added, "XLEN", j.key), j.awaitSnapshot()); err != nil {
			return nil, err
		}
		rates[variant] = rate
	}
	return []float64{rates[0], rates[0] / rates[1]}, nil
}

// awaitZero polls a field of XQ.INFO until it is 0.
func (j keyedJob) awaitZero(c *load.Conn, field string) error {
	for {
		info, err := c.Do("XQ.INFO", j.key)
		if err != nil {
			return err
		}
		for i := 0; i+1 < len(info.Elems); i += 2 {
			if info.Elems[i].Text == field && info.Elems[i+1].Int == 0 {
				return nil
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// alterUntil returns work that changes the settings, and ends when a field of XQ.INFO is 0.
func (j keyedJob) alterUntil(settings, field string, took *time.Duration) func(*load.Conn) error {
	return func(c *load.Conn) error {
		began := time.Now()
		if err := j.configure("XQ.ALTER", settings); err != nil {
			return err
		}
		err := j.awaitZero(c, field)
		*took = time.Since(began)
		return err
	}
}

// replacedUnderLoad measures how far compaction falls behind the producers.
func (j keyedJob) replacedUnderLoad() ([]float64, error) {
	if err := j.configure("XQ.SET", "COMPACTBY k COMPACTAFTER 0"); err != nil {
		return nil, err
	}
	const keys = 50_000
	began, updates, most := time.Now(), 0, 0
	for time.Since(began) < j.scaledDuration(30*time.Second) {
		added, _, err := j.write(j.scaled(2*keys), 1024, j.anyKey(keys))
		length, lengthErr := j.do("XLEN", j.key)
		if err := errors.Join(err, lengthErr); err != nil {
			return nil, err
		}
		updates, most = updates+added, max(most, int(length.Int)-j.scaled(keys))
	}
	rate := float64(updates) / time.Since(began).Seconds()
	return []float64{float64(most) / rate, rate}, nil
}

// indexMemory measures Millrace's heap with and without the index, and the growth of JetStream's RSS.
func (j keyedJob) indexMemory() ([]float64, error) {
	before, err := j.rss()
	keys, _, writeErr := j.write(j.scaled(keyedKeys), keyedValue, eachKey)
	if err := errors.Join(err, writeErr); err != nil || j.isNATS() {
		after, rssErr := j.rss()
		return []float64{(after - before) / float64(keys)}, errors.Join(err, rssErr)
	}
	forKeys, err := j.memoryOfIndex()
	replaced, _, writeErr := j.write(4*keys, keyedValue, func(int) int { return rand.IntN(keys) })
	forAll, allErr := j.memoryOfIndex()
	return []float64{forKeys / float64(keys), (forAll - forKeys) / float64(replaced)}, errors.Join(err, writeErr, allErr)
}

// memoryOfIndex builds an index, and returns the memory that dropping it frees.
func (j keyedJob) memoryOfIndex() (float64, error) {
	c, err := load.Dial(j.addr)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	err = j.alterUntil(neverCompacts, "unindexed", new(time.Duration))(c)
	with, withErr := j.packedMemory()
	err = errors.Join(err, withErr, j.configure("XQ.ALTER", "UNSET COMPACTBY"))
	without, withoutErr := j.packedMemory()
	return with - without, errors.Join(err, withoutErr)
}

// diskCosts measures the pack files, or JetStream's directory, a minute after all entries may be compacted.
func (j keyedJob) diskCosts(settings string) ([]float64, error) {
	const keys, size = 100_000, 1 << 10
	err := j.configure("XQ.SET", settings)
	added, rate, writeErr := j.write(j.scaled(4<<30/size), size, j.anyKey(keys))
	if err := errors.Join(err, writeErr, j.configure("XQ.ALTER", "COMPACTAFTER 0")); err != nil {
		return nil, err
	}
	time.Sleep(j.scaledDuration(time.Minute))
	used, err := j.ownInfo("pack_files_bytes")
	if j.isNATS() {
		used = directoryBytes(j.dir)
	}
	written, ioErr := j.procValue("io", "write_bytes")
	return []float64{used / float64(j.scaled(keys)*size), written / float64(added*size), rate * size / 1e6}, errors.Join(err, ioErr)
}

func (j keyedJob) background() ([]float64, error) {
	const keys = keyedKeys / 10
	added, _, err := j.write(j.scaled(keyedKeys), keyedValue, func(n int) int { return n % j.scaled(keys) })
	if err := errors.Join(err, j.packAll()); err != nil {
		return nil, err
	}
	var indexed, compacted time.Duration
	indexing, err := j.slowdown(j.alterUntil(neverCompacts, "unindexed", &indexed))
	if err != nil {
		return nil, err
	}
	blocks, err := j.blocksForLatest(j.scaled(keys)) // before compaction, after which rewrites read blocks too
	if err != nil {
		return nil, err
	}
	compacting, err := j.slowdown(j.alterUntil("COMPACTAFTER 0", "replaced", &compacted))
	if err != nil {
		return nil, err
	}
	replaced := added - j.scaled(keys)
	return []float64{indexing[0], compacting[0], float64(added) / indexed.Seconds(), float64(replaced) / compacted.Seconds(), blocks}, nil
}

// blocksForLatest returns the median number of reads from disk for an XQ.LATEST that misses the cache.
func (j keyedJob) blocksForLatest(keys int) (float64, error) {
	var reads []float64
	for range 50 {
		before, beforeErr := j.ownInfo("pack_reads")
		_, err := j.do("XQ.LATEST", j.key, keyName(rand.IntN(keys)))
		after, afterErr := j.ownInfo("pack_reads")
		if err := errors.Join(beforeErr, err, afterErr); err != nil {
			return 0, err
		}
		if after > before {
			reads = append(reads, after-before)
		}
	}
	return median(reads), nil
}
