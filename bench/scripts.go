//go:build linux

package main

import (
	"fmt"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

// unlock releases a lock as lock libraries do: only its holder can.
const unlock = `if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) else return 0 end`

// countCall is a fixed-window rate limiter. It returns the number of calls in the window, and the time until the window ends.
const countCall = `local calls = redis.call("INCR", KEYS[1])
if calls == 1 then redis.call("PEXPIRE", KEYS[1], ARGV[1]) end
return {calls, redis.call("PTTL", KEYS[1])}`

// scriptCases acquire and release locks as lock libraries do, and measure how long a script delays other clients.
func scriptCases() []*testCase {
	var all []*testCase
	for _, depth := range []int{1, 16} {
		all = append(all, &testCase{
			name:    fmt.Sprintf("scripts/lock/%d", depth),
			title:   fmt.Sprintf("locks taken by SET NX PX and released by EVALSHA, 50 connections, depth %d, fsync always", depth),
			mode:    always,
			peers:   []kind{redis},
			metrics: []metric{{unit: "locks/s", goal: 0.9}},
			measure: func(j *job) ([]float64, error) {
				return j.locks(j.scaled(map[int]int{1: 1_000, 16: 6_000}[depth]), depth)
			},
		})
	}
	return append(all, &testCase{
		name: "scripts/limiter", title: "a rate limiter in Lua for 1,000 keys, 50 connections, depth 16, fsync always",
		mode: always, peers: []kind{redis},
		metrics: []metric{{unit: "calls/s", goal: 1.1}},
		measure: rateLimiter,
	}, &testCase{
		name: "scripts/bullmq", title: "jobs of BullMQ added and done, 50 at a time, fsync always",
		mode: always, peers: []kind{redis},
		metrics: []metric{{unit: "jobs/s", goal: 1.2}},
		measure: func(j *job) ([]float64, error) { return j.bullMQ(j.scaled(10_000)) },
	}, &testCase{
		name:       "beside/script",
		title:      "longest wait of another client while a script runs for a second, with 2 partitions",
		mode:       always,
		partitions: 2,
		peers:      []kind{redis},
		metrics:    []metric{{name: "PING", unit: "ms", lower: true, limit: 50}, {name: "XADD in the other partition", unit: "ms", lower: true, limit: 50}},
		measure:    (*job).latencyDuringScript,
	})
}

// rateLimiter calls countCall for random keys, and checks that every call was counted.
func rateLimiter(j *job) ([]float64, error) {
	const sum = `local n = 0 for _, key in ipairs(redis.call("KEYS", ARGV[1])) do n = n + redis.call("GET", key) end return n`
	script, err := j.do("SCRIPT", "LOAD", countCall)
	if err != nil {
		return nil, err
	}
	n := 16 * j.scaled(15_000)
	rate, err := j.redisBenchmark(n, 50, 16, "-r", "1000", "EVALSHA", script.Text, "1", j.key+":__rand_int__", "600000")
	if err != nil {
		return nil, err
	}
	return []float64{rate}, j.expectInt(n, "EVAL", sum, "0", j.key+":*")
}

// locks acquires and releases a lock n times on each of 50 connections. Each connection has its own lock.
func (j *job) locks(n, depth int) ([]float64, error) {
	script, err := j.do("SCRIPT", "LOAD", unlock)
	if err != nil {
		return nil, err
	}
	conns, err := load.DialMany(j.addr, 50)
	if err != nil {
		return nil, err
	}
	defer load.CloseAll(conns)
	names := []string{"EXISTS"}
	for i := range conns {
		names = append(names, fmt.Sprint(j.key, ":", i))
	}
	took, err := load.Each(conns, func(at int, c *load.Conn) error {
		name := names[at+1]
		return c.Pipeline(2*n, depth, func(i int) []byte {
			token := strconv.Itoa(i / 2)
			if i%2 == 0 {
				return load.Command("SET", name, token, "NX", "PX", "600000")
			}
			return load.Command("EVALSHA", script.Text, "1", name, token)
		})
	})
	if err != nil {
		return nil, err
	}
	// Each acquisition uses a new token, so a failed release would leave the lock held until this check.
	return []float64{float64(n*len(conns)) / took.Seconds()}, j.expectInt(0, names...)
}

// latencyDuringScript returns the maximum latency of PING, and of XADD to another partition, in milliseconds.
func (j *job) latencyDuringScript() ([]float64, error) {
	// These keys hash to the lower and the upper half of the slots.
	const scripted, added = "b", "a"
	rounds, err := j.iterationsPerSecond(scripted)
	if err != nil {
		return nil, err
	}
	// One connection can sustain this rate, even though each XADD waits for a sync and the script occupies a core. At a higher rate
	// the case would measure the connection's backlog.
	const rate = 200
	ping := func() []byte { return load.Command("PING") }
	add := func() []byte { return load.Command("XADD", added, "*", "f", payload.Small()) }
	var waits []float64
	for _, command := range []func() []byte{ping, add} {
		h, err := j.latencyDuring(command, rate, func(c *load.Conn) error { return spin(c, scripted, rounds) })
		if err != nil {
			return nil, err
		}
		waits = append(waits, milliseconds(h, 100))
	}
	return waits, nil
}

func spin(c *load.Conn, key string, rounds int) error {
	_, err := c.Do("EVAL", "local s = 0 for i = 1, tonumber(ARGV[1]) do s = s + math.sin(i) end", "1", key, strconv.Itoa(rounds))
	return err
}

// iterationsPerSecond returns the number of iterations of spin's loop that take one second, or fewer with a small -scale.
func (j *job) iterationsPerSecond(key string) (int, error) {
	c, err := load.Dial(j.addr)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	const few = 5_000_000
	started := time.Now()
	if err := spin(c, key, few); err != nil {
		return 0, err
	}
	return int(few * j.scaledDuration(time.Second).Seconds() / time.Since(started).Seconds()), nil
}
