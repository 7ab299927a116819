//go:build linux

package main

import "fmt"

const clusterNodes = 3

// depths are the pipeline depths at which clients append to clusters.
var depths = []int{1, 16, 128}

// clusterCases run on three nodes on one machine, with fsync always: an entry is acknowledged once two nodes have synced it. JetStream
// has three replicas of its stream.
func clusterCases() []*testCase {
	const append100 = "3 nodes: append 100 B, 50 connections, Millrace synced on a majority"
	return []*testCase{
		clusterCase(testCase{
			name: "cluster/xadd", title: "3 nodes: XADD of 100 B through the leader's node by redis-benchmark, 50 connections, fsync always",
			metrics: atDepths(metric{minimum: 20_000}, metric{minimum: 180_000}, metric{minimum: 400_000}),
			measure: func(j *job) ([]float64, error) { return j.throughLeader((*job).xaddAtDepths) },
		}),
		clusterCase(testCase{
			name: "cluster/publish", title: append100 + ", through the leader's node", peers: []kind{jetstreamSynced, jetstream},
			metrics: atDepths(jetstreamGoals(3, 0.75), jetstreamGoals(5, 1.5), jetstreamGoals(6, 2.3)),
			measure: func(j *job) ([]float64, error) { return j.throughLeader((*job).publishAtDepths) },
		}),
		clusterCase(testCase{
			name: "cluster/publish-all", title: append100 + ", through all nodes", peers: []kind{jetstreamSynced, jetstream},
			metrics: atDepths(jetstreamGoals(1.3, 0.75), jetstreamGoals(2.5, 1.5), jetstreamGoals(4, 2.3)),
			measure: func(j *job) ([]float64, error) {
				all := j.at(j.server)
				all.spread = true
				return all.publishAtDepths()
			},
		}),
		clusterCase(testCase{
			name: "cluster/consume", title: "3 nodes: 8 consumers through the leader's node, 100 at a time, each entry acknowledged, Millrace synced on a majority",
			peers:   []kind{jetstreamSynced, jetstream},
			metrics: []metric{{unit: "entries/s", goals: map[kind]float64{jetstream: 1.3}}},
			measure: func(j *job) ([]float64, error) { return j.throughLeader((*job).consumeOnce) },
		}),
		clusterQueueCase(),
		failoverCase(),
	}
}

func clusterCase(c testCase) *testCase {
	c.mode, c.nodes = always, clusterNodes
	c.measure = syncedByMajority(c.measure)
	return &c
}

// jetstreamGoals returns a metric with one goal against a JetStream that syncs before it acknowledges, and another against JetStream's
// default.
func jetstreamGoals(synced, unsynced float64) metric {
	return metric{goals: map[kind]float64{jetstreamSynced: synced, jetstream: unsynced}}
}

// atDepths names the metrics after the pipeline depths in depths, in order, and sets their unit.
func atDepths(metrics ...metric) []metric {
	for i := range metrics {
		metrics[i].name, metrics[i].unit = fmt.Sprintf("depth %d", depths[i]), "entries/s"
	}
	return metrics
}

// throughLeader runs measure with its commands sent to the leader.
func (j *job) throughLeader(measure func(*job) ([]float64, error)) ([]float64, error) {
	if j.kind != millrace {
		return measure(j) // NATS elects a leader per stream when the stream is created
	}
	leader, err := j.leader()
	if err != nil {
		return nil, err
	}
	return measure(j.at(leader))
}

func (j *job) xaddAtDepths() ([]float64, error) {
	return j.atEachDepth(func(at *job, depth int) ([]float64, error) {
		values, err := at.xadd(50, depth)
		if err != nil {
			return nil, err
		}
		return values, at.expectOnEach(at.appended(depth), "XLEN", at.key)
	})
}

func (j *job) publishAtDepths() ([]float64, error) {
	return j.atEachDepth(func(at *job, depth int) ([]float64, error) { return at.publishAt(depth) })
}

// atEachDepth calls measure for each pipeline depth, each time on a new stream that is deleted afterwards.
func (j *job) atEachDepth(measure func(at *job, depth int) ([]float64, error)) ([]float64, error) {
	var all []float64
	for _, depth := range depths {
		at := j.at(j.server)
		at.key = fmt.Sprintf("%s:%d", j.key, depth)
		values, err := measure(at, depth)
		if err != nil {
			return nil, fmt.Errorf("depth %d: %w", depth, err)
		}
		all = append(all, values...)
		if j.kind == millrace {
			if _, err := at.do("DEL", at.key); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

func (j *job) consumeOnce() ([]float64, error) {
	n := j.scaled(200_000)
	if j.kind == millrace {
		return j.drain(n, 100)
	}
	return j.consumeNATS(n)
}

// syncedByMajority wraps a round with a check that a majority of the nodes wrote and synced their logs during the round.
// verifyAllSynced separately checks that each write on each node was synced.
func syncedByMajority(measure func(*job) ([]float64, error)) func(*job) ([]float64, error) {
	return func(j *job) ([]float64, error) {
		if j.kind != millrace {
			return measure(j)
		}
		before, err := j.logSyncs()
		if err != nil {
			return nil, err
		}
		values, err := measure(j)
		if err != nil {
			return nil, err
		}
		after, err := j.logSyncs()
		if err != nil {
			return nil, err
		}
		synced := 0
		for i := range after {
			if after[i] != before[i] && after[i] > 0 { // the counter decreases if the node was restarted
				synced++
			}
		}
		if synced <= len(j.members)/2 {
			return nil, fmt.Errorf("only %d nodes synced their logs: %v syncs before and %v after", synced, before, after)
		}
		return values, nil
	}
}

// logSyncs returns the number of syncs of each node's log.
func (j *job) logSyncs() ([]int64, error) {
	var all []int64
	err := j.onEach(func(at *job) error {
		n, err := at.info("log_syncs")
		all = append(all, n)
		return err
	})
	return all, err
}
