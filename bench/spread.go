//go:build linux

package main

import (
	"errors"
	"strings"
	"time"

	hdrhistogram "github.com/HdrHistogram/hdrhistogram-go"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

const spreadPartitions = 6

// spreadCases measure clusters in which each partition is replicated on three of the nodes. Each round starts new clusters.
func spreadCases() []*testCase {
	in := func(nodes, partitions int, measure func(*spread) ([]float64, error)) func(*job) ([]float64, error) {
		return func(j *job) ([]float64, error) { return withPlacedPartitions(j, nodes, partitions, measure) }
	}
	quiet, took := metric{name: "p99 before", unit: "ms", lower: true}, metric{name: "it takes", unit: "s", lower: true}
	return []*testCase{{
		name: "spread/grow", title: "6 nodes / 3 nodes, with 6 partitions of 3 replicas", mode: always, rounds: 3,
		metrics: []metric{
			{name: "XADD to leaders, by the CPU time of the busiest node", unit: "x", minimum: 1.8},
			{name: "the same through any node", unit: "x", minimum: 1.5}, {name: "capacity, by the memory of the fullest node", unit: "x", minimum: 1.9},
		},
		measure: func(j *job) ([]float64, error) {
			three, err := withPlacedPartitions(j, 3, spreadPartitions, (*spread).costs)
			six, failed := withPlacedPartitions(j, 6, spreadPartitions, (*spread).costs)
			return ratios(three, six), errors.Join(err, failed)
		},
	}, {
		name: "spread/away", title: "median latency of XADD through a node without the partition / through a follower", mode: always, rounds: 3,
		metrics: []metric{{unit: "x", lower: true, limit: 1.05}, {name: "through a follower", unit: "ms", lower: true}},
		measure: in(4, 1, (*spread).forwardedLatency),
	}, {
		name: "spread/split", title: "3 nodes: XADD at 50/s while their partition of 1 GB in a million keys splits", mode: always, rounds: 3,
		metrics: []metric{{name: "p99 is longer by", unit: "ms", lower: true, limit: 20}, quiet, took},
		measure: in(3, 1, (*spread).split),
	}, {
		name: "spread/move", title: "4 nodes: XADD at 50/s to one partition while a replica of another one moves, with a stream of 10 GB", mode: always, rounds: 1,
		metrics: []metric{{name: "p99 meanwhile / before", unit: "x", lower: true, limit: 1.5}, quiet, took},
		measure: in(4, 2, (*spread).move),
	}}
}

// costs returns three values: the CPU time of the busiest node for a fixed number of XADDs sent to the leaders, the same for XADDs
// sent through all nodes, and the dataset memory of the fullest node.
func (s *spread) costs() ([]float64, error) {
	const clients, depth = 8, 64 // per partition
	var keys, leaders, all []string
	for p := range spreadPartitions {
		key, leader, err := s.keyIn(p + 1)
		if err != nil {
			return nil, err
		}
		for i := range clients {
			keys, leaders, all = append(keys, key), append(leaders, s.members[leader].addr), append(all, s.members[(p+i)%len(s.members)].addr)
		}
	}
	var values []float64
	for _, addrs := range [][]string{leaders, all} {
		conns, err := load.DialSpread(addrs, len(addrs))
		if err != nil {
			return nil, err
		}
		used, err := s.maxCPUTime(func() error {
			_, err := load.Each(conns, func(i int, c *load.Conn) error {
				return c.Pipeline(s.scaled(20_000), depth, func(int) []byte { return load.Command("XADD", keys[i], "*", "f", payload.Small()) })
			})
			return err
		})
		load.CloseAll(conns)
		if err != nil {
			return nil, err
		}
		values = append(values, used)
	}
	memory, err := s.maxOverNodes(func(m *server) (float64, error) {
		n, err := m.info("used_memory_dataset")
		return float64(n), err
	})
	return append(values, memory), errors.Join(err, s.expectOnEach(2*clients*s.scaled(20_000), "XLEN", keys[0]))
}

// spreadRate is the number of timed XADDs per second. It is low enough for one connection over links with added latency.
const spreadRate = 50

// baselineLatency returns the latencies of the job's XADD with no other load.
func (j *job) baselineLatency() (*hdrhistogram.Histogram, error) {
	return j.latencyDuring(j.add, spreadRate, func(*load.Conn) error {
		time.Sleep(j.scaledDuration(10 * time.Second))
		return nil
	})
}

func (s *spread) forwardedLatency() ([]float64, error) {
	_, leader, err := s.keyIn(1)
	follower, unknown := s.at(s.members[(leader+1)%3]).baselineLatency()
	away, failed := s.at(s.members[3]).baselineLatency()
	if err = errors.Join(err, unknown, failed); err != nil {
		return nil, err
	}
	return []float64{milliseconds(away, 50) / milliseconds(follower, 50), milliseconds(follower, 50)}, nil
}

// during returns the p99 latency of XADD during work and before it, and the duration of work in seconds.
func (s *spread) during(work func() error) (p99, quiet, took float64, err error) {
	if err := s.onEach(func(at *job) error { return at.snapshotNow() }); err != nil {
		return 0, 0, 0, err
	}
	before, err := s.baselineLatency()
	began := time.Now()
	h, failed := s.latencyDuring(s.add, spreadRate, func(*load.Conn) error { return work() })
	if err = errors.Join(err, failed); err != nil {
		return 0, 0, 0, err
	}
	return milliseconds(h, 99), milliseconds(before, 99), time.Since(began).Seconds(), nil
}

// snapshotNow takes a snapshot, so that the data just loaded does not trigger one later.
func (j *job) snapshotNow() error {
	err := j.awaitSnapshot()
	_, _ = j.do("BGSAVE") // fails if another snapshot has just started
	return errors.Join(err, j.awaitSnapshot())
}

func (s *spread) split() ([]float64, error) {
	n := s.scaled(1_000_000)
	if err := s.fillBy("SET k# "+strings.Repeat("VALUE", 1000/payload.SmallBytes), n); err != nil {
		return nil, err
	}
	p99, quiet, took, err := s.during(func() error { return s.runOperation("SPLIT", "1") })
	return []float64{p99 - quiet, quiet, took}, errors.Join(err, s.expectOnEach(n+1, "DBSIZE"))
}

func (s *spread) move() (_ []float64, err error) {
	moved := 2 // owns the first half of the slots, which came from partition 0
	if keyspace.Slot([]byte(longStream)) >= keyspace.Slots/2 {
		moved = 1
	}
	if s.key, _, err = s.keyIn(3 - moved); err != nil {
		return nil, err
	}
	n := s.scaled(1e10/basketBytes) / 4 * 4
	if err := errors.Join(s.placeReplicas(1, 0, 1, 2), s.placeReplicas(2, 0, 1, 2), s.onEach((*job).limitMemory), s.addBaskets(n)); err != nil {
		return nil, err
	}
	p99, quiet, took, err := s.during(func() error { return s.placeReplicas(moved, 0, 1, 3) })
	return []float64{p99 / quiet, quiet, took}, errors.Join(err, s.expectOnEach(n, "XLEN", longStream))
}
