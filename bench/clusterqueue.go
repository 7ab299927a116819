//go:build linux

package main

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/bench/load"
)

const (
	queueProducers = 8
	// queueBatch is the number of messages that a producer sends before it waits for their confirmations, and the most that a
	// consumer holds unacknowledged.
	queueBatch = 100
)

// clusterQueueCase measures a replicated work queue from end to end, with producers and consumers running at the same time.
func clusterQueueCase() *testCase {
	return clusterCase(testCase{
		name: "cluster/queue", title: "3 nodes: work queue, 100 B published, delivered and acknowledged; 8 producers and 8 consumers at the leader, 100 at a time",
		peers:   []kind{rabbitmq},
		metrics: []metric{{unit: "messages/s", goal: 3}},
		measure: func(j *job) ([]float64, error) {
			each := j.scaled(25_000)
			if j.kind == rabbitmq {
				return j.quorumQueue(each)
			}
			return j.throughLeader(func(at *job) ([]float64, error) { return at.workQueue(each) })
		},
	})
}

// workQueue returns the rate of Millrace when each producer appends the given number of entries.
func (j *job) workQueue(each int) ([]float64, error) {
	if _, err := j.do("XGROUP", "CREATE", j.key, group, "0", "MKSTREAM"); err != nil {
		return nil, err
	}
	if _, err := j.do(append([]string{"XQ.SET", j.key, "GROUP", group}, asQueue(j.key)...)...); err != nil {
		return nil, err
	}
	conns, err := load.DialMany(j.addr, consumers+queueProducers)
	if err != nil {
		return nil, err
	}
	defer load.CloseAll(conns)
	n := each * queueProducers
	var left atomic.Int64
	left.Store(int64(n))
	last := make([]time.Time, len(conns))
	started := time.Now()
	_, err = load.Each(conns, func(i int, c *load.Conn) error {
		if i < consumers {
			return j.consume(c, i, queueBatch, &left, &last[i])
		}
		err := c.Pipeline(each, queueBatch, func(int) []byte { return j.add() })
		last[i] = time.Now()
		return err
	})
	if err != nil {
		return nil, err
	}
	return rateUntilLast(n, started, last), errors.Join(
		j.onEach(func(at *job) error { return at.expectPending(0, j.key, group) }), j.expectOnEach(n, "XLEN", j.key))
}

// rateUntilLast returns the rate of n messages, given the time at which each client finished.
func rateUntilLast(n int, started time.Time, last []time.Time) []float64 {
	return []float64{float64(n) / slices.MaxFunc(last, time.Time.Compare).Sub(started).Seconds()}
}
