//go:build linux

package main

import (
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

func restartCases() []*testCase {
	return []*testCase{{
		name: "restart", title: "from kill -9 to the first reply, 5M entries of 100 random bytes", mode: always, peers: []kind{redis}, fresh: true, rounds: 3,
		metrics: []metric{{unit: "s", lower: true, goal: 1.0}},
		measure: func(j *job) ([]float64, error) {
			n := j.scaled(5_000_000)
			if err := j.fillUp(j.key, 0, n, incompressible); err != nil {
				return nil, err
			}
			return j.restart(n, "XLEN", j.key)
		},
	}, {
		name: "restart/scripts", title: "from kill -9 to the first reply, behind 1M calls of a script that adds or takes a job", mode: always, peers: []kind{redis}, fresh: true, rounds: 3,
		metrics: []metric{{unit: "s", lower: true, limit: 10}},
		measure: func(j *job) ([]float64, error) {
			if err := j.queueByScript(j.scaled(1_000_000)); err != nil {
				return nil, err
			}
			return j.restart(0, "LLEN", j.key)
		},
	}}
}

func incompressible() string { return payload.Random(payload.SmallBytes) }

// restart returns the time from kill -9 to the server's first reply. It then checks that command replies with want.
func (j *job) restart(want int, command ...string) ([]float64, error) {
	j.kill()
	started := time.Now()
	if err := j.run(); err != nil {
		return nil, err
	}
	took := time.Since(started).Seconds()
	return []float64{took}, j.expectInt(want, command...)
}

// queueJob is a script that enqueues a job, or dequeues one and marks it as done.
const queueJob = `if ARGV[1] ~= "" then
  local id = redis.call("INCR", KEYS[1] .. ":id")
  redis.call("HSET", KEYS[1] .. ":" .. id, "name", "job", "data", ARGV[1], "added", redis.call("TIME")[1], "attempts", 0)
  return redis.call("LPUSH", KEYS[1], id)
end
local id = redis.call("RPOP", KEYS[1])
redis.call("ZADD", KEYS[1] .. ":done", redis.call("TIME")[1], id)
return redis.call("DEL", KEYS[1] .. ":" .. id)`

// queueByScript runs queueJob n times, and leaves the queue empty.
func (j *job) queueByScript(n int) error {
	script, err := j.do("SCRIPT", "LOAD", queueJob)
	if err != nil {
		return err
	}
	c, err := load.Dial(j.addr)
	if err != nil {
		return err
	}
	defer c.Close()
	data := []string{`{"to":"someone@example.com","subject":"Welcome","priority":3}`, ""}
	return c.Pipeline(n+n%2, 512, func(i int) []byte {
		return load.Command("EVALSHA", script.Text, "1", j.key, data[i%2])
	})
}
