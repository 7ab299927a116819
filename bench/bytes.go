//go:build linux

package main

import (
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

const (
	// streamBytes is the size of the values of a round. Far less would stay in memory, and cause no snapshot.
	streamBytes   = 1 << 30
	byteProducers = 50
	byteDepth     = 16
	byteConsumers = 4
	// pageBytes is the size of the values that one XRANGE returns. A consumer reads half of that, or at most 100 entries.
	pageBytes = 2 << 20
)

// payloads describes the values of a bytes/... case.
type payloads struct {
	kind string
	kib  int
}

var generators = map[string]func(size int) string{"json": payload.JSON, "random": payload.Random}

func (p payloads) size() int      { return p.kib << 10 }
func (p payloads) String() string { return fmt.Sprintf("1 GiB of %s values of %d KiB", p.kind, p.kib) }
func (p payloads) name() string   { return fmt.Sprintf("%s/%d", p.kind, p.kib) }
func (p payloads) entries(j *job) int {
	return j.scaled(streamBytes/p.size()/byteProducers+1) * byteProducers
}

// byteCases measure the throughput of large values, and the server's CPU time for them.
func byteCases() (all []*testCase) {
	for _, kind := range []string{"json", "random"} {
		for _, kib := range []int{1, 4, 16, 64, 256} {
			all = append(all, payloads{kind, kib}.addCase())
		}
	}
	return append(all, payloads{"json", 1}.readCase(1.3), payloads{"json", 16}.readCase(1), payloads{"random", 16}.readCase(1),
		payloads{"json", 16}.groupsCase())
}

func megabytesPerSecond(name string, goal float64) metric {
	return metric{name: name, unit: "MB/s", goal: goal, goals: map[kind]float64{released: sameAsRelease}}
}

var cpuPerMegabyte = metric{name: "CPU time", unit: "ms/MB", lower: true}

func (p payloads) addCase() *testCase {
	memory := metric{name: "peak memory", unit: "MB", lower: true, goals: map[kind]float64{released: sameAsRelease}}
	return &testCase{
		name:  "bytes/add/" + p.name(),
		title: fmt.Sprintf("XADD of %v, %d connections, depth %d, fsync always", p, byteProducers, byteDepth),
		mode:  always, peers: []kind{released, redis}, fresh: true, rounds: 5,
		metrics: []metric{megabytesPerSecond("added", 1.5), cpuPerMegabyte, memory, {name: "disk limit", unit: "MB/s"}},
		measure: func(j *job) ([]float64, error) {
			limit, err := diskLimit(j.bench.dir, j.scaled(128))
			if err != nil {
				return nil, err
			}

			measured, err := p.add(j, j.key)
			peak, failed := j.procValue("status", "VmHWM")
			return append(measured, peak*1024/1e6, limit), errors.Join(err, failed)
		},
	}
}

func clusterBytesCase() *testCase {
	p := payloads{"json", 16}
	return &testCase{
		name: "bytes/three/" + p.name(), title: fmt.Sprintf("3 nodes: XADD of %v through the leader", p),
		mode: always, nodes: clusterNodes, peers: []kind{released}, fresh: true, rounds: 5,
		metrics: []metric{{name: "added", unit: "MB/s", goal: 1.3}, cpuPerMegabyte},
		measure: func(j *job) ([]float64, error) {
			leader, err := pipelineSetup{}.connectedNode(j)
			if err != nil {
				return nil, err
			}
			return p.add(leader, j.key)
		},
	}
}

func (p payloads) readCase(groupGoal float64) *testCase {
	return &testCase{
		name: "bytes/read/" + p.name(), title: fmt.Sprintf("reading %v, fsync always", p),
		mode: always, peers: []kind{released, redis}, rounds: 5,
		metrics: []metric{
			megabytesPerSecond("4 consumers, from the disk", groupGoal), cpuPerMegabyte,
			megabytesPerSecond("XRANGE, from the page cache", 0.8), cpuPerMegabyte,
			megabytesPerSecond("XRANGE, from the disk", 0), cpuPerMegabyte,
		},
		setup: p.fill,
		measure: func(j *job) (all []float64, err error) {
			record := func(measured []float64, failed error) {
				all = append(all, measured...)
				err = errors.Join(err, failed)
			}
			record(nil, evictPacks(j.dir))
			record(p.consume(j, 1))
			record(p.page(j))
			record(nil, evictPacks(j.dir))
			record(p.page(j))
			return all, err
		},
	}
}

// groupsCase measures groups that compete for the cache. Its rate is that of each group.
func (p payloads) groupsCase() *testCase {
	return &testCase{
		name: "bytes/groups/" + p.name(), title: fmt.Sprintf("%d groups read %v from the disk, fsync always", byteConsumers, p),
		mode: always, peers: []kind{released}, rounds: 5, setup: p.fill,
		metrics: []metric{megabytesPerSecond("each group", 0), cpuPerMegabyte, {name: "the partition waits", unit: "times", lower: true}},
		measure: func(j *job) ([]float64, error) {
			_, err := j.do("CONFIG", "RESETSTAT")
			if err := errors.Join(err, evictPacks(j.dir)); err != nil {
				return nil, err
			}

			measured, err := p.consume(j, byteConsumers)
			waits, failed := j.info("pack_apply_waits")
			return append(measured, float64(waits)), errors.Join(err, failed)
		},
	}
}

// fill creates the stream that is read, and waits for the work that follows.
func (p payloads) fill(j *job) error {
	_, err := p.add(j, longStream)
	tieredJob{j}.stableDiskSpace(time.Second)
	return errors.Join(err, j.awaitSnapshot())
}

// measure runs work on some connections. It returns the MB/s, and the milliseconds of the server's CPU
// time for each MB.
func (p payloads) measure(j *job, connections int, work func(i int, c *load.Conn) error) ([]float64, error) {
	conns, err := load.DialMany(j.addr, connections)
	if err != nil {
		return nil, err
	}
	defer load.CloseAll(conns)

	var took time.Duration
	ms, err := topicCost{job: j}.cpuMs(func() (err error) {
		took, err = load.Each(conns, work)
		return err
	})
	megabytes := float64(p.entries(j)*p.size()) / 1e6
	return []float64{megabytes / took.Seconds(), ms / megabytes}, err
}

// add fills a stream.
func (p payloads) add(j *job, key string) ([]float64, error) {
	adds := payload.NewPool(p.size(), func(size int) []byte { return load.Command("XADD", key, "*", "f", generators[p.kind](size)) })
	measured, err := p.measure(j, byteProducers, func(_ int, c *load.Conn) error {
		return c.PipelineLarge(p.entries(j)/byteProducers, byteDepth, adds.Next)
	})
	return measured, errors.Join(err, j.expectOnEach(p.entries(j), "XLEN", key))
}

// consume reads and acknowledges the stream with some new groups, which share the consumers.
func (p payloads) consume(j *job, groups int) ([]float64, error) {
	groupOf := func(consumer int) string { return fmt.Sprint(j.key, ":", consumer%groups) }
	for i := range groups {
		if _, err := j.do("XGROUP", "CREATE", longStream, groupOf(i), "0"); err != nil {
			return nil, err
		}
	}

	count := strconv.Itoa(min(pageBytes/2/p.size(), 100))
	var acknowledged atomic.Int64
	measured, err := p.measure(j, byteConsumers, func(i int, c *load.Conn) error {
		for {
			r, err := c.Skim("XREADGROUP", "GROUP", groupOf(i), strconv.Itoa(i), "COUNT", count, "STREAMS", longStream, ">")
			if err != nil || r.Null {
				return err
			}

			r, err = c.Do(append([]string{"XACK", longStream, groupOf(i)}, entryIDs(r)...)...)
			if err != nil {
				return err
			}
			acknowledged.Add(r.Int)
		}
	})
	return measured, errors.Join(err, p.expectAll(j, int(acknowledged.Load())/groups))
}

// page reads the stream with XRANGE, on one connection.
func (p payloads) page(j *job) ([]float64, error) {
	read := 0
	measured, err := p.measure(j, 1, func(_ int, c *load.Conn) error {
		for from := "-"; ; {
			r, err := c.Skim("XRANGE", longStream, from, "+", "COUNT", strconv.Itoa(pageBytes/p.size()))
			if err != nil || len(r.Elems) == 0 {
				return err
			}
			read += len(r.Elems)
			from = "(" + r.Elems[len(r.Elems)-1].Elems[0].Text
		}
	})
	return measured, errors.Join(err, p.expectAll(j, read))
}

func (p payloads) expectAll(j *job, read int) error {
	if read != p.entries(j) {
		return fmt.Errorf("%s: read %d entries, not %d", j.kind, read, p.entries(j))
	}
	return nil
}
