//go:build linux

package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// pipelineUnit is a group of commands that a pipeline repeats. The commands are in pipelineRun.encode.
type pipelineUnit struct {
	name      string
	commands  string
	reference string // the commands that the unit is compared with; "" for none
}

// pipelineUnits returns the units of the pipeline/... cases. The reference of DBSIZE, which has no
// key, is a read with a key.
func pipelineUnits() []pipelineUnit {
	return []pipelineUnit{
		{"expire", "XADD EXPIRE", ""},
		{"multi", "MULTI XADD HSET EXEC", "XADD HSET"},
		{"step", "XREADGROUP MULTI XACK XADD EXEC", "XREADGROUP XACK XADD"},
		{"block", "XREADGROUP-BLOCK XACK", "XREADGROUP XACK"},
		{"dbsize", "XADD DBSIZE", "XADD HLEN"},
		{"empty", "XREADGROUP-EMPTY", ""},
		{"publish", "PUBLISH", ""},
	}
}

// pipelineSetup is a configuration in which each unit is measured.
type pipelineSetup struct {
	base     testCase // the servers, and the setup's part of the name and the title
	topics   bool     // the streams are topics
	cold     bool     // the streams begin with cold entries
	follower bool     // the client is connected to a follower
}

// pipelineCases measure pipelines on a standalone node.
func pipelineCases() []*testCase {
	return slices.Concat(
		pipelineSetup{base: testCase{name: "node", title: "standalone", peers: []kind{redis}}}.cases(),
		pipelineSetup{base: testCase{name: "partitions", title: "one of 8 partitions", partitions: 8}}.cases(),
		pipelineSetup{base: testCase{name: "topic", title: "topics with 16 shards"}, topics: true}.cases(),
		pipelineSetup{base: testCase{name: "cold", title: "cold entries", flags: []string{"--stream-memory", "16mb"}}, cold: true}.cases(),
		pipelineSetup{base: testCase{name: "redcon", title: "listener redcon", flags: []string{"--listener", "redcon"}}}.cases(),
	)
}

// clusterPipelineCases measure pipelines on three nodes.
func clusterPipelineCases() []*testCase {
	return slices.Concat(
		pipelineSetup{base: testCase{name: "leader", title: "leader of 3 nodes", nodes: clusterNodes}}.cases(),
		pipelineSetup{base: testCase{name: "follower", title: "follower of 3 nodes", nodes: clusterNodes}, follower: true}.cases(),
	)
}

func (s pipelineSetup) cases() (all []*testCase) {
	for _, u := range pipelineUnits() {
		if s.topics && strings.Contains(u.commands, "EXPIRE") {
			continue // a topic rejects it
		}
		c := s.base
		c.name = fmt.Sprintf("pipeline/%s/%s", c.name, u.name)
		c.title = fmt.Sprintf("%d times %s in each pipeline of one connection, %s, fsync always", unitsPerPipeline, u.commands, c.title)
		c.table = "Pipelines on one connection. The reference has the same commands without MULTI or BLOCK, and HLEN for DBSIZE."
		c.mode = always
		c.metrics = s.metrics(u)
		c.measure = func(j *job) ([]float64, error) { return s.measure(j, u) }
		if writes := strings.Contains(u.commands, "XADD") || strings.Contains(u.commands, "XACK"); writes && c.nodes > 0 {
			c.measure = syncedByMajority(c.measure)
		}
		all = append(all, &c)
	}
	return all
}

// metrics returns a goal against Redis if the setup has that peer, and against the reference otherwise.
func (s pipelineSetup) metrics(u pipelineUnit) []metric {
	rate := metric{unit: "units/s"}
	share := metric{name: "unit / reference", unit: "x"}
	switch {
	case len(s.base.peers) > 0:
		rate.goal = 1.2
	case s.base.partitions <= 1 || u.name != "dbsize": // the goal is for pipelines within one partition
		share.minimum = 0.7
	}
	metrics := []metric{rate, {name: "per pipeline", unit: "syncs", lower: true}}
	if u.reference == "" {
		return metrics
	}
	return append(metrics, metric{name: "reference", unit: "units/s"}, share)
}

// measure runs a unit and, on Millrace, its reference. Their order alternates between rounds.
func (s pipelineSetup) measure(j *job, u pipelineUnit) ([]float64, error) {
	j, err := s.connectedNode(j)
	if err != nil {
		return nil, err
	}
	variants := []string{u.commands}
	if j.kind == millrace && u.reference != "" {
		variants = append(variants, u.reference)
	}
	rates := make([]float64, len(variants))
	syncs := make([]float64, len(variants))
	for turn := range variants {
		i := (turn + j.round) % len(variants)
		run := &pipelineRun{job: j, setup: s, commands: strings.Fields(variants[i])}
		if rates[i], syncs[i], err = run.measure(); err != nil {
			return nil, fmt.Errorf("%s: %w", variants[i], err)
		}
	}
	switch {
	case j.kind != millrace:
		return rates, nil
	case u.reference == "":
		return []float64{rates[0], syncs[0]}, nil
	}
	return []float64{rates[0], syncs[0], rates[1], rates[0] / rates[1]}, nil
}

// connectedNode returns a job for the node that the client connects to.
func (s pipelineSetup) connectedNode(j *job) (*job, error) {
	if j.members == nil {
		return j, nil
	}
	leader, err := j.leader()
	if err != nil {
		return nil, err
	}
	for _, m := range j.members {
		if follows := m != leader; follows == s.follower {
			return j.at(m), nil
		}
	}
	return nil, errors.New("the cluster has no follower")
}
