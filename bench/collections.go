//go:build linux

package main

import (
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/bench/load"
)

// collectionCases use lists, hashes, sets and sorted sets.
func collectionCases() []*testCase {
	all := collectionMemoryCases()
	for _, test := range strings.Fields("lpush rpush lpop rpop sadd hset spop zadd zpopmin lrange_100 lrange_600 mset") {
		all = append(all, &testCase{
			name:    "types/" + test,
			title:   "the test " + test + " of redis-benchmark, 50 connections, fsync always",
			mode:    always,
			peers:   []kind{redis, bare},
			metrics: []metric{{name: "depth 1", unit: "commands/s", goal: 1}, {name: "depth 16", unit: "commands/s", goal: 1.1}},
			measure: func(j *job) ([]float64, error) {
				one, err := j.redisBenchmark(j.scaled(100_000), 50, 1, "-t", test, "-r", "100000")
				if err != nil {
					return nil, err
				}
				more, err := j.redisBenchmark(max(j.scaled(400_000)/16, 1)*16, 50, 16, "-t", test, "-r", "100000")
				return []float64{one, more}, err
			},
		})
	}
	return append(all, &testCase{
		name: "blocking/pop", title: "LPUSH at depth 16 to 8 workers that wait in BRPOP, fsync always",
		mode: always, peers: []kind{redis},
		metrics: []metric{{unit: "elements/s", goal: 1.2}},
		measure: func(j *job) ([]float64, error) { return j.pops(j.scaled(40_000), 8) },
	})
}

// collectionMemoryCases measure the memory per element of a large collection.
func collectionMemoryCases() (all []*testCase) {
	for _, c := range []struct{ name, command string }{
		{"hash", "HSET KEY # 0123456789"}, {"set", "SADD KEY #"}, {"zset", "ZADD KEY # #"}, {"list", "RPUSH KEY #"},
	} {
		all = append(all, memoryCase(c.name, "each element of a "+c.name+" of 1M, of 12 bytes", 1, func(j *job) ([]float64, error) {
			n := j.scaled(1_000_000)
			return j.memory(n, func() error { return j.fillBy(c.command, n) })
		}))
	}
	return append(all, memoryCase("job", "each of 300,000 jobs of BullMQ that wait", 1.2, func(j *job) ([]float64, error) {
		return j.jobMemory(j.scaled(300_000))
	}))
}

// pops pushes n elements to blocked workers, and returns the elements per second.
func (j *job) pops(n, workers int) ([]float64, error) {
	conns, err := load.DialMany(j.addr, workers)
	if err != nil {
		return nil, err
	}
	defer load.CloseAll(conns)
	took := make(chan error, 1)
	var wg sync.WaitGroup
	wg.Go(func() {
		pop := load.Command("BRPOP", j.key, "0")
		_, err := load.Each(conns, func(_ int, c *load.Conn) error {
			for {
				r, err := c.Call(pop)
				if err != nil {
					return err
				}
				if len(r.Elems) == 2 && r.Elems[1].Text == "end" {
					return nil
				}
			}
		})
		took <- err
	})
	defer wg.Wait()
	if err := j.awaitBlocked(workers); err != nil {
		return nil, err
	}
	c, err := load.Dial(j.addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	started := time.Now()
	if err := c.Pipeline(n+workers, 16, func(i int) []byte {
		if i < n {
			return load.Command("LPUSH", j.key, strconv.Itoa(i))
		}
		return load.Command("LPUSH", j.key, "end") // one for each worker, after all elements
	}); err != nil {
		return nil, err
	}
	if err := <-took; err != nil {
		return nil, err
	}
	return []float64{float64(n) / time.Since(started).Seconds()}, j.expectInt(0, "LLEN", j.key)
}
