//go:build linux

package main

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

// stallCases measure the maximum latency of a client that reads another key while one large command runs.
func stallCases() []*testCase {
	// holdUp builds one case. Its argument prepare sets up the data and returns the large command.
	holdUp := func(name, title string, limit float64, prepare func(*job) ([]string, error)) *testCase {
		return &testCase{
			name: "holdup/" + name, title: "longest wait of another client beside " + title, mode: always, peers: []kind{redis}, fresh: true, rounds: 3,
			metrics: []metric{{unit: "ms", lower: true, limit: limit}},
			measure: func(j *job) ([]float64, error) {
				args, err := prepare(j)
				if err != nil {
					return nil, err
				}
				return j.longestWait(args, load.Command("GET", "other"))
			},
		}
	}
	deleteConsumer := []string{"XGROUP", "DELCONSUMER", longStream, group, "c"}
	return []*testCase{
		holdUp("mset", "an MSET of 1M names that were just deleted", 1000, (*job).deletedNames),
		holdUp("history", "a consumer that reads its history of 1M pending entries", 10, func(j *job) ([]string, error) {
			return []string{"XREADGROUP", "GROUP", group, "c", "STREAMS", longStream, "0"}, j.leavePending()
		}),
		holdUp("delconsumer", "XGROUP DELCONSUMER with 1M pending entries", 2000, func(j *job) ([]string, error) {
			return deleteConsumer, j.leavePending()
		}),
		holdUp("delconsumer-queue", "XGROUP DELCONSUMER with 1M jobs of a work queue", 2000, func(j *job) ([]string, error) {
			return deleteConsumer, errors.Join(j.leavePending(), j.doOwn("XQ.SET", longStream, "GROUP", group, "ACKWAIT", "600000"))
		}),
		holdUp("append", "the first APPEND to a value of 100 MB", 1, func(j *job) ([]string, error) {
			_, err := j.do("SET", j.key, payload.Random(j.scaled(100<<20)))
			return []string{"APPEND", j.key, payload.Small()}, err
		}),
		holdUp("zremrange", "a ZREMRANGEBYRANK of 1M members out of 1.2M", 200, func(j *job) ([]string, error) {
			return []string{"ZREMRANGEBYRANK", j.key, "0", strconv.Itoa(j.scaled(1_000_000) - 1)}, j.fillBy("ZADD KEY # #", j.scaled(1_200_000))
		}),
	}
}

// deletedNames sets and deletes many keys, and returns the command that sets them again.
func (j *job) deletedNames() ([]string, error) {
	set, del := []string{"MSET"}, []string{"DEL"}
	for i := range j.scaled(1_000_000) {
		name := fmt.Sprintf("key:%012d", i)
		set, del = append(set, name, "0123456789"), append(del, name)
	}
	if _, err := j.do(set...); err != nil {
		return nil, err
	}
	return set, j.expectInt(len(del)-1, del...)
}

// longestWait runs a command and returns the maximum latency of another client that repeats probe, in milliseconds.
func (j *job) longestWait(args []string, probe []byte) ([]float64, error) {
	conns, err := load.DialMany(j.addr, 2)
	if err != nil {
		return nil, err
	}
	defer load.CloseAll(conns)
	if err := j.awaitSnapshot(); err != nil {
		return nil, err
	}
	var longest time.Duration
	done := make(chan struct{})
	_, err = load.Each(conns, func(i int, c *load.Conn) error {
		if i == 0 {
			defer close(done)
			return c.Skip(args...)
		}
		for {
			began := time.Now()
			if _, err := c.Call(probe); err != nil {
				return err
			}
			longest = max(longest, time.Since(began))
			select {
			case <-done:
				return nil
			case <-time.After(100 * time.Microsecond):
			}
		}
	})
	return []float64{longest.Seconds() * 1000}, err
}
