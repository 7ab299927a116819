//go:build linux

package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/bench/load"
)

// memoryCases measure how much the process RSS grows during a load.
func memoryCases() []*testCase {
	pending := memoryCase("pending", "each pending entry, on top of the entry", 1.5, (*job).pendingMemory)
	pending.metrics[0].limit = 100
	all := []*testCase{
		memoryCase("entry", "each entry of 100 B with one field", 1, func(j *job) ([]float64, error) {
			n := j.scaled(2_000_000)
			return j.memory(n, func() error { return j.fill(j.key, n) })
		}),
		pending,
	}
	for _, millions := range []int{1, 10} {
		name, title := fmt.Sprintf("strings/%dM", millions), fmt.Sprintf("each of %dM strings of 10 B, each overwritten once", millions)
		all = append(all, memoryCase(name, title, 0.8, func(j *job) ([]float64, error) {
			n := j.scaled(millions * 1_000_000)
			return j.memory(n, func() error {
				return errors.Join(j.fillBy("SET key:# first-text", n), j.fillBy("SET key:# other-text", n), j.expectInt(n, "DBSIZE"))
			})
		}))
	}
	return all
}

// memoryCase returns a case with a single round: further rounds take minutes and differ by only a few percent.
func memoryCase(name, title string, goal float64, measure func(*job) ([]float64, error)) *testCase {
	return &testCase{
		name: "memory/" + name, title: "memory for " + title, mode: always, peers: []kind{redis}, fresh: true, rounds: 1, measure: measure,
		setup:   func(j *job) error { return j.setOwn("stream-memory", "all") }, // cold entries would use none
		metrics: []metric{{name: "5 s later", unit: "bytes", lower: true, goal: goal}, {name: "at once", unit: "bytes", lower: true}},
	}
}

// memory returns the RSS growth caused by work, divided by n: once after the server has been idle for a while, and once immediately
// after the work.
func (j *job) memory(n int, work func() error) ([]float64, error) {
	quiet := j.scaledDuration(5 * time.Second)
	time.Sleep(quiet / 2) // let startup garbage be collected
	before, err := j.rss()
	if err != nil {
		return nil, err
	}
	if err := work(); err != nil {
		return nil, err
	}
	atOnce, err := j.rss()
	if err != nil {
		return nil, err
	}
	if err := j.awaitSnapshot(); err != nil { // a running snapshot retains overwritten data, like a forked Redis child
		return nil, err
	}
	time.Sleep(quiet)
	later, err := j.rss()
	return []float64{(later - before) / float64(n), (atOnce - before) / float64(n)}, err
}

func (j *job) pendingMemory() ([]float64, error) {
	n := j.scaled(pendingEntries)
	if err := j.fill(j.key, n); err != nil {
		return nil, err
	}
	if _, err := j.do("XGROUP", "CREATE", j.key, group, "0"); err != nil {
		return nil, err
	}
	c, err := load.Dial(j.addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	read := load.Command("XREADGROUP", "GROUP", group, "c", "COUNT", "1000", "STREAMS", j.key, ">")
	return j.memory(n, func() error {
		for got := 0; got < n; {
			r, err := c.Call(read)
			if err != nil {
				return err
			}
			got += len(entryIDs(r))
		}
		return j.expectPending(n, j.key, group)
	})
}
