//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	topicspec "github.com/millrace-io/millrace/internal/state/topic"
)

const (
	scaleStreams = 1000
	scaleShards  = 64
	scaleTopic   = "topic"
	// scaleKey is the KEY field of the topic.
	scaleKey = "key"
	// scaleBatch is the COUNT of a read.
	scaleBatch = 20
)

// scaleLoad is a workload that is the same for each node.
type scaleLoad struct {
	name                     string
	clients, depth, commands int // per node; the commands per client
	to                       scaleTarget
	connects                 connects
	speedUp, limit           float64 // the goals, or 0
}

type scaleTarget uint8

const (
	addToStreams scaleTarget = iota
	addToTopic
	addToTopicByKey
	readTopic
)

// connects is how clients choose their node.
type connects uint8

const (
	toEachNode connects = iota
	toOneNode
	toLeaders
)

var scaleLoads = []scaleLoad{
	{name: "XADD to random streams", clients: 64, depth: 1, commands: 100},
	{name: "the same in pipelines of 64", clients: 8, depth: 64, commands: 4096, speedUp: 2.5},
	{name: "the same to a topic of 64 shards", clients: 8, depth: 64, commands: 4096, to: addToTopic, speedUp: 2.2},
	{name: "the same through one node", clients: 8, depth: 64, commands: 4096, to: addToTopic, connects: toOneNode},
	{name: "XREADGROUP COUNT 20 on the topic", clients: 4, depth: 1, commands: 400, to: readTopic, limit: 500},
	{name: "XADD from a cluster client", clients: 64, depth: 1, commands: 100, connects: toLeaders},
	{name: "the same in pipelines of 64", clients: 8, depth: 64, commands: 4096, connects: toLeaders},
	{name: "pipelines to the topic with random KEY values", clients: 8, depth: 64, commands: 4096, to: addToTopicByKey},
	{name: "the same, each to its shard's leader", clients: 8, depth: 64, commands: 4096, to: addToTopicByKey, connects: toLeaders},
}

// scaleCases compare nine nodes with three. Each node leads two partitions of three replicas.
func scaleCases() []*testCase {
	costs := []metric{{name: "an idle node of 3", unit: "% of a core", lower: true, limit: 1.5}, {name: "of 9", unit: "% of a core", lower: true, limit: 2.5}}
	for _, l := range scaleLoads {
		costs = append(costs,
			metric{name: l.name + ", 3 nodes", unit: "µs", lower: true, limit: l.limit},
			metric{name: "9 nodes", unit: "µs", lower: true},
			metric{name: "speed-up", unit: "x", minimum: l.speedUp})
	}
	all := []*testCase{{
		name: "scale/costs", mode: always, rounds: 3, metrics: costs, measure: compareScales,
		title: "CPU time of all nodes for a command, without their idle time; the speed-up is the ratio of the costs at the busiest node",
	}}
	for _, c := range []struct{ nodes, limit int }{{9, 20}, {21, 60}} {
		all = append(all, &testCase{
			name: fmt.Sprint("scale/start/", c.nodes), mode: always, rounds: 3,
			title:   fmt.Sprintf("%d new nodes with %d partitions, until these are placed", c.nodes, 2*c.nodes),
			metrics: []metric{{unit: "s", lower: true, limit: float64(c.limit)}},
			measure: func(j *job) ([]float64, error) {
				return withListedCluster(j, c.nodes, 2*c.nodes, func(_ *spread, started float64) ([]float64, error) { return []float64{started}, nil })
			},
		})
	}
	return all
}

func compareScales(j *job) ([]float64, error) {
	measure := func(s *spread, _ float64) ([]float64, error) { return s.scaleCosts() }
	three, err := withListedCluster(j, 3, 6, measure)
	if err != nil {
		return nil, err
	}
	nine, err := withListedCluster(j, 9, 18, measure)
	if err != nil {
		return nil, err
	}
	values := []float64{three[0], nine[0]}
	for i := 1; i < len(three); i += 2 {
		values = append(values, three[i], nine[i], three[i+1]/nine[i+1])
	}
	return values, nil
}

// scaleCosts returns the mean idle CPU use in percent, and for each load the microseconds per command of
// all nodes and of the busiest one.
func (s *spread) scaleCosts() ([]float64, error) {
	_, err := s.do("XQ.TOPIC", scaleTopic, "SHARDS", strconv.Itoa(scaleShards), "KEY", scaleKey)
	_, failed := s.do("XGROUP", "CREATE", scaleTopic, "g", "0")
	if err = errors.Join(err, failed); err != nil {
		return nil, err
	}
	s.awaitBalancedLeaders()
	period := s.scaledDuration(10 * time.Second)
	idle, err := s.cpuTimes(func() error {
		time.Sleep(period)
		return nil
	})
	if err != nil {
		return nil, err
	}
	values := []float64{100 * sum(idle) / float64(len(idle)) / period.Seconds()}
	for _, l := range scaleLoads {
		var took time.Duration
		used, err := s.cpuTimes(func() (err error) {
			took, err = s.runLoad(l)
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", l.name, err)
		}
		commands := float64(len(s.members) * l.clients * s.scaled(l.commands))
		for i := range used {
			used[i] = 1e6 * (used[i] - idle[i]*took.Seconds()/period.Seconds()) / commands
		}
		values = append(values, sum(used), slices.Max(used))
	}
	return values, nil
}

func sum(values []float64) (total float64) {
	for _, v := range values {
		total += v
	}
	return total
}

func (s *spread) runLoad(l scaleLoad) (time.Duration, error) {
	var addrs []string
	for _, m := range s.members {
		addrs = append(addrs, m.addr)
	}
	if l.connects == toOneNode {
		addrs = addrs[:1]
	}
	adds, err := s.addsByNode(addrs, l)
	if err != nil {
		return 0, err
	}
	conns, err := load.DialSpread(addrs, l.clients*len(s.members))
	if err != nil {
		return 0, err
	}
	defer load.CloseAll(conns)
	return load.Each(conns, func(i int, c *load.Conn) error {
		if l.to == readTopic {
			return readBatches(c, fmt.Sprint("c", i), s.scaled(l.commands))
		}
		own := adds[i%len(addrs)]
		return c.Pipeline(s.scaled(l.commands), l.depth, func(int) []byte {
			return load.Command(slices.Concat(own[rand.IntN(len(own))], []string{"f", payload.Small()})...)
		})
	})
}

// addsByNode returns the beginnings of the commands from which the clients of each address choose.
func (s *spread) addsByNode(addrs []string, l scaleLoad) ([][][]string, error) {
	leaders, err := s.leadersOfSlots()
	adds := make([][][]string, len(addrs))
	for n := range scaleStreams {
		key := fmt.Sprint("s:", n)
		add, slot := []string{"XADD", key, "*"}, keyspace.Slot([]byte(key))
		switch l.to {
		case addToTopic:
			add = []string{"XADD", scaleTopic, "*"}
		case addToTopicByKey:
			spec := topicspec.Spec{Shards: scaleShards}
			add, slot = []string{"XADD", scaleTopic, "*", scaleKey, key}, spec.Slot(spec.ShardOfValue([]byte(key)))
		}
		leader := leaders[slot]
		for i, addr := range addrs {
			if l.connects != toLeaders || addr == leader {
				adds[i] = append(adds[i], add)
			}
		}
	}
	if slices.ContainsFunc(adds, func(own [][]string) bool { return own == nil }) {
		err = errors.Join(err, errors.New("a node leads no partition"))
	}
	return adds, err
}

// leadersOfSlots returns the client address of each slot's leader.
func (s *spread) leadersOfSlots() ([]string, error) {
	nodes, err := s.nodes()
	partitions, failed := s.partitions()
	leaders := make([]string, keyspace.Slots)
	for _, p := range partitions {
		var first, last int
		at := slices.IndexFunc(nodes, func(n map[string]string) bool { return n["id"] == p.Node })
		if _, none := fmt.Sscanf(p.Slots, "%d-%d", &first, &last); none != nil || at < 0 {
			continue
		}
		for slot := first; slot <= last; slot++ {
			leaders[slot] = nodes[at]["client-addr"]
		}
	}
	return leaders, errors.Join(err, failed)
}

func readBatches(c *load.Conn, consumer string, n int) error {
	read := load.Command("XREADGROUP", "GROUP", "g", consumer, "COUNT", strconv.Itoa(scaleBatch), "STREAMS", scaleTopic, ">")
	for range n {
		r, err := c.Call(read)
		if err != nil || r.Null {
			return errors.Join(err, errors.New("a read has returned no entries"))
		}
	}
	return nil
}
