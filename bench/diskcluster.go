//go:build linux

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/bench/load"
)

// diskCasesOfClusters measure three nodes whose streams are larger than their memory.
func diskCasesOfClusters() []*testCase {
	ratio := func(depth int) metric { return metric{name: fmt.Sprint("depth ", depth), unit: "x", minimum: 0.95} }
	all := []*testCase{clusterCase(testCase{
		name: "disk/three/xadd", title: "3 nodes: XADD of 100 B while all but 32 MB goes to disk / the same in memory", rounds: 3,
		metrics: []metric{ratio(1), ratio(16), ratio(128)},
		measure: func(j *job) ([]float64, error) { return j.throughLeader((*job).packedToUnpacked) },
	}), clusterCase(testCase{
		name: "disk/three/failover", title: "3 nodes: cluster/failover while all but 1 MB goes to disk",
		metrics: failoverCase().metrics,
		measure: func(j *job) ([]float64, error) {
			if err := errors.Join(j.setOwn("stream-memory", "1mb"), j.addBaskets(j.scaled(50_000))); err != nil {
				return nil, err
			}
			return failoverCase().measure(j)
		},
	}), clusterCase(testCase{
		name: "disk/three/rejoin", title: "3 nodes with 1 GB of old entries: a follower was away for 1 GB more", rounds: 1,
		metrics: []metric{
			{name: "packs, snapshot and log that it gets", unit: "GB", lower: true, limit: 1.2}, {name: "until it has caught up", unit: "s", lower: true},
			{name: "p99 of XADD meanwhile", unit: "ms", lower: true}, {name: "p99 of XADD before", unit: "ms", lower: true},
		},
		measure: (*job).rejoin,
	}), dayCase()}
	for _, c := range all {
		measure := c.measure
		c.measure = func(j *job) ([]float64, error) {
			if err := j.deleteKey(longStream); err != nil {
				return nil, err
			}
			return measure(j)
		}
	}
	return all
}

// packedToUnpacked returns the ratio of the XADD rate with tiered storage to the rate without it, at each depth.
func (j *job) packedToUnpacked() ([]float64, error) {
	ratios, settings := []float64{1, 1, 1}, []string{"all", "32mb"}
	for turn := range settings {
		setting := settings[(turn+j.round)%2]
		if err := errors.Join(j.deleteKey(longStream), j.setOwn("stream-memory", setting)); err != nil {
			return nil, err
		}
		if _, err := j.addOrders(j.scaled(300_000), 128); err != nil {
			return nil, err
		}
		for i, n := range []int{100_000, 400_000, 600_000} {
			rate, err := j.addOrders(j.scaled(n), depths[i])
			if err != nil {
				return nil, err
			}
			if setting == "all" {
				rate = 1 / rate
			}
			ratios[i] *= rate
		}
	}
	return ratios, nil
}

// basketBytes is the size of a "basket", an entry whose value is ten JSON orders.
const basketBytes = 1000

// addBasket returns an XADD command whose value is basketBytes of random JSON orders.
func addBasket(int) []byte {
	b := make([]byte, 0, basketBytes+100)
	for len(b) < basketBytes {
		for _, name := range []string{`{"order":`, `,"customer":`, `,"cents":`} {
			b = strconv.AppendInt(append(b, name...), 1e8+rand.Int64N(9e8), 10)
		}
		b = append(b, `,"state":"paid","currency":"EUR","shop":"web"},`...)
	}
	return load.Command("XADD", longStream, "*", "f", string(b[:basketBytes]))
}

func (j *job) addBaskets(n int) error {
	conns, err := load.DialMany(j.addr, 4)
	if err != nil {
		return err
	}
	defer load.CloseAll(conns)
	_, err = load.Each(conns, func(_ int, c *load.Conn) error { return c.Pipeline(n/len(conns), 128, addBasket) })
	return err
}

func (j *job) rejoin() ([]float64, error) {
	n := j.scaled(1e9 / basketBytes)
	leader, err := j.leader()
	away, failed := j.follower()
	if err = errors.Join(err, failed, j.onEach((*job).limitMemory)); err != nil {
		return nil, err
	}
	j = j.at(leader)
	if err := errors.Join(j.addBaskets(n), j.awaitStable()); err != nil {
		return nil, err
	}
	away.kill()
	if err := j.addBaskets(n); err != nil {
		return nil, err
	}
	for _, s := range j.members {
		if s != away {
			if err := j.at(s).awaitSnapshot(); err != nil {
				return nil, err
			}
		}
	}
	quiet, failed := j.baselineP99()
	began := time.Now()
	p99, err := j.p99During(func(*load.Conn) error { return errors.Join(away.run(), j.at(away).awaitLength(n/4*8)) })
	took := time.Since(began).Seconds()
	fetched, unknown := away.info("pack_fetched_bytes")
	snapshot, log, unread := away.newestBytes(began)
	return []float64{float64(fetched+snapshot+log) / 1e9, took, p99, quiet}, errors.Join(failed, err, unknown, unread)
}

// awaitLength waits until the node reports want entries in the stream with the key longStream.
func (j *job) awaitLength(want int) (err error) {
	for began := time.Now(); time.Since(began) < readyWithin; time.Sleep(20 * time.Millisecond) {
		err = j.expectInt(want, "XLEN", longStream)
		if err == nil {
			break
		}
	}
	return err
}

// newestBytes returns the size of the snapshots that the node has written since the given time, and the size of its log. Both
// overestimate what the leader sent: snapshots are compressed in transit, and the log may contain older entries.
func (s *server) newestBytes(since time.Time) (snapshots, log int64, err error) {
	err = filepath.WalkDir(filepath.Join(s.dir, "snapshots"), func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		if info, err := e.Info(); err == nil && info.ModTime().After(since) { // Info fails if the node has just removed the file
			snapshots += info.Size()
		}
		return nil
	})
	log, unknown := s.info("log_bytes")
	return snapshots, log, errors.Join(err, unknown)
}
