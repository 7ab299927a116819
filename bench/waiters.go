//go:build linux

package main

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/bench/load"
)

const waiters = 10_000

// waiterCases measure deliveries to many connections that are blocked in XREADGROUP.
func waiterCases() []*testCase {
	return []*testCase{
		{
			name: "waiters/one-group", title: "10,000 connections blocked in XREADGROUP on one group, one producer at depth 64, fsync always",
			mode: always, peers: []kind{redis}, rounds: 3,
			metrics: []metric{{unit: "entries/s", goal: 3.0}},
			measure: func(j *job) ([]float64, error) {
				return j.deliver(j.scaled(waiters), j.scaled(40_000))
			},
		},
		besideWorkers("maxlen", readJobs, "XADD KEY MAXLEN ~ 1000 * f VALUE"),
		besideWorkers("id", readJobs, "XADD KEY MAXLEN ~ 1000 1-* f VALUE"),
		besideWorkers("multi", readJobs, "MULTI; XADD KEY * f VALUE; INCR KEYn; EXEC"),
		besideWorkers("list", "BLMPOP 0 1 KEYl LEFT COUNT 1000", "MULTI; RPUSH KEYl VALUE; INCR KEYn; EXEC"),
		besideWorkers("script", "BZPOPMIN KEYz 0", "EVAL redis.call('incr',KEYS[2]);redis.call('zadd',KEYS[1],0,'marker') 2 KEYz KEYn"),
	}
}

const readJobs = "XREADGROUP GROUP " + group + " w COUNT 1000 BLOCK 0 NOACK STREAMS KEY >"

// besideWorkers measures producers whose key always has blocked workers. The commands are forms.
func besideWorkers(name, worker, unit string) *testCase {
	const producers, workers, depth = 16, 64, 16
	return &testCase{
		name: "waiters/beside/" + name, title: fmt.Sprintf("%s, %d connections at depth %d, beside %d blocked workers", unit, producers, depth, workers),
		mode: always, peers: []kind{redis},
		metrics: []metric{{unit: "units/s"}},
		measure: func(j *job) ([]float64, error) {
			var commands []form
			for line := range strings.SplitSeq(unit, "; ") {
				commands = append(commands, j.formOf(line))
			}
			if _, err := j.do("XGROUP", "CREATE", j.key, group, "0", "MKSTREAM"); err != nil {
				return nil, err
			}
			conns, err := load.DialMany(j.addr, producers+workers)
			if err != nil {
				return nil, err
			}
			var working sync.WaitGroup
			defer working.Wait()
			defer load.CloseAll(conns) // ends the workers
			read := j.formOf(worker)
			for _, c := range conns[producers:] {
				working.Go(func() { _ = c.Pipeline(math.MaxInt, 1, func(int) []byte { return read }) })
			}
			if err := j.awaitBlocked(workers); err != nil {
				return nil, err
			}
			each := j.scaled(8000)
			took, err := load.Each(conns[:producers], func(_ int, c *load.Conn) error {
				return c.Pipeline(each*len(commands), depth*len(commands), func(i int) []byte { return commands[i%len(commands)].command(i) })
			})
			return []float64{float64(each*producers) / took.Seconds()}, err
		},
	}
}

// raiseFileLimit raises the limit on open files, for many connections.
func raiseFileLimit() error {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		return err
	}
	l.Cur = l.Max
	return syscall.Setrlimit(syscall.RLIMIT_NOFILE, &l)
}

// deliver blocks n connections as consumers of one group, and produces entries. It counts every delivery.
func (j *job) deliver(n, entries int) ([]float64, error) {
	if _, err := j.do("XGROUP", "CREATE", j.key, group, "0", "MKSTREAM"); err != nil {
		return nil, err
	}
	conns, err := load.DialMany(j.addr, n)
	if err != nil {
		return nil, err
	}
	want := int64(entries)
	var delivered atomic.Int64
	done := make(chan struct{})
	var failed error
	var wg sync.WaitGroup
	wg.Go(func() {
		_, failed = load.Each(conns, func(i int, c *load.Conn) error {
			return j.waitRepeatedly(c, group, i, &delivered, want, done)
		})
	})
	if err := j.awaitBlocked(n); err != nil {
		return nil, err
	}
	started := time.Now()
	if err := j.produce(entries); err != nil {
		return nil, err
	}
	select {
	case <-done:
	case <-time.After(2 * time.Minute):
		load.CloseAll(conns)
		wg.Wait()
		return nil, fmt.Errorf("%d of %d deliveries after two minutes: %w", delivered.Load(), want, failed)
	}
	took := time.Since(started)
	load.CloseAll(conns) // terminates the clients, which are blocked again
	wg.Wait()
	if err := j.expectPending(entries, j.key, group); err != nil {
		return nil, err
	}
	return []float64{float64(want) / took.Seconds()}, j.expectInt(entries, "XLEN", j.key)
}

func (j *job) produce(entries int) error {
	c, err := load.Dial(j.addr)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Pipeline(entries, 64, func(int) []byte { return j.add() })
}

// waitRepeatedly blocks in XREADGROUP, counts the entries that it gets, and blocks again, until
// the connection is closed.
func (j *job) waitRepeatedly(c *load.Conn, g string, i int, delivered *atomic.Int64, want int64, done chan struct{}) error {
	read := load.Command("XREADGROUP", "GROUP", g, "c"+strconv.Itoa(i), "COUNT", "1", "BLOCK", "0", "STREAMS", j.key, ">")
	for {
		r, err := c.Call(read)
		if err != nil {
			select {
			case <-done:
				return nil
			default:
				return err
			}
		}
		if delivered.Add(int64(len(entryIDs(r)))) == want {
			close(done)
		}
	}
}

// awaitBlocked waits until n clients are blocked.
func (j *job) awaitBlocked(n int) error {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		blocked, err := j.info("blocked_clients")
		if err != nil {
			return err
		}
		if blocked == int64(n) {
			return nil
		}
	}
	return fmt.Errorf("%s: not all clients are blocked after a minute", j.kind)
}
