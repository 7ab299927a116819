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
	"github.com/millrace-io/millrace/internal/state/hashslot"
)

// topicJob measures a topic with 16 shards, or a plain stream as the baseline.
type topicJob struct {
	*job
	plain bool
}

const topicCustomers = 1000

// topicCases measure topics relative to plain streams in the same round.
func topicCases() (all []*testCase) {
	for _, c := range []struct {
		name, title, unit   string
		standalone, cluster float64 // the goals
		measure             func(topicJob) (float64, error)
	}{
		{"xadd/1", "XADD at depth 1", "entries/s", 0.9, 0.7, func(j topicJob) (float64, error) { return j.add(1) }},
		{"xadd/16", "XADD at depth 16", "entries/s", 0.9, 0.7, func(j topicJob) (float64, error) { return j.add(16) }},
		{"count/1", "8 workers with COUNT 1", "entries/s", 0.8, 0.6, func(j topicJob) (float64, error) { return j.drain(16_000, 1) }},
		{"count/100", "8 workers with COUNT 100", "entries/s", 0.8, 0.6, func(j topicJob) (float64, error) { return j.drain(320_000, 100) }},
		{"wake/group", "median time from XADD to a blocked XREADGROUP", "ms", 1.3, 2.5, func(j topicJob) (float64, error) { return j.wake(true) }},
		{"wake/read", "median time from XADD to a blocked XREAD", "ms", 2.5, 2.5, func(j topicJob) (float64, error) { return j.wake(false) }},
	} {
		metrics := func(goal float64) []metric {
			if c.unit == "ms" {
				return []metric{{unit: "x", lower: true, limit: goal}, {name: "baseline", unit: c.unit}}
			}
			return []metric{{unit: "x", minimum: goal}, {name: "baseline", unit: c.unit}}
		}
		all = append(all, &testCase{
			name: "topic/node/" + c.name, title: c.title + ": a topic / a plain stream", mode: always, metrics: metrics(c.standalone),
			measure: againstBaseline(func(j *job, plain bool) (float64, error) { return topicJob{j, plain}.run(c.measure) }),
		}, &testCase{
			name: "topic/cluster/" + c.name, title: c.title + ", 3 nodes: a topic on 8 partitions / a plain stream on one",
			mode: always, rounds: 3, metrics: metrics(c.cluster),
			measure: againstBaseline(func(j *job, plain bool) (float64, error) { return topicJob{j, plain}.inCluster(c.measure) }),
		})
	}
	for _, depth := range []int{1, 16} {
		all = append(all, limitOfTopic("node", depth, topicJob.run), limitOfTopic("cluster", depth, topicJob.inCluster))
	}
	return append(all, &testCase{
		name: "topic/grow", title: "one topic on 6 nodes, with 8 partitions of 3 replicas", mode: always, rounds: 3,
		metrics: []metric{
			{name: "bytes on the fullest node / with 3 nodes", unit: "x", lower: true, limit: 0.55},
			{name: "XADD at depth 16 through all nodes / to 16 plain streams", unit: "x", minimum: 0.9},
		},
		measure: func(j *job) ([]float64, error) { return withCluster(j, 6, 8, growTopic) },
	})
}

// limitOfTopic measures what sharding costs without a topic: the client itself chooses among 16 plain streams.
func limitOfTopic(where string, depth int, run func(topicJob, func(topicJob) (float64, error)) (float64, error)) *testCase {
	add := func(j topicJob) (float64, error) {
		if j.plain {
			return j.add(depth)
		}
		rate, err := addOrders([]string{j.addr}, j.adds(depth), depth, streamOfCustomer)
		_, failed := j.do("FLUSHALL")
		return rate, errors.Join(err, failed)
	}
	name := fmt.Sprintf("topic/%s/xadd/%d", where, depth)
	return &testCase{
		name: "limit/" + name, title: "like " + name + ", with 16 plain streams in place of the topic", mode: always,
		metrics: []metric{{unit: "x"}, {name: "baseline", unit: "entries/s"}},
		measure: againstBaseline(func(j *job, plain bool) (float64, error) { return run(topicJob{j, plain}, add) }),
	}
}

// streamOfCustomer returns one of 16 keys that are spread evenly over the hash slots.
func streamOfCustomer(customer int) string {
	return hashslot.TagOf(uint16(customer % 16 * hashslot.Slots / 16))
}

func (j topicJob) run(measure func(topicJob) (float64, error)) (float64, error) {
	if !j.plain {
		if _, err := j.do("XQ.TOPIC", j.key, "SHARDS", "16", "KEY", "k"); err != nil {
			return 0, err
		}
	}
	if _, err := j.do("XGROUP", "CREATE", j.key, group, "0", "MKSTREAM"); err != nil {
		return 0, err
	}
	return measure(j)
}

func (j topicJob) inCluster(measure func(topicJob) (float64, error)) (result float64, err error) {
	partitions := 8
	if j.plain {
		partitions = 1
	}
	_, err = withCluster(j.job, 3, partitions, func(s *spread) (_ []float64, err error) {
		if !j.plain {
			s.awaitBalancedLeaders()
		}
		result, err = topicJob{s.job, j.plain}.run(measure)
		return nil, err
	})
	return result, err
}

// size scales an amount of work, and lowers it for a cluster.
func (j topicJob) size(n int) int {
	if len(j.members) > 1 {
		n /= 4
	}
	return j.scaled(n)
}

func (j topicJob) adds(depth int) int { return j.size(60_000 + 40_000*depth) }

func (j topicJob) add(depth int) (float64, error) {
	return addOrders([]string{j.addr}, j.adds(depth), depth, func(int) string { return j.key })
}

// addOrders adds about n entries for random customers over 48 connections, and returns the rate.
func addOrders(addrs []string, n, depth int, keyOf func(customer int) string) (float64, error) {
	conns, err := load.DialSpread(addrs, 48)
	if err != nil {
		return 0, err
	}
	defer load.CloseAll(conns)
	add := func(int) []byte {
		i := rand.IntN(topicCustomers)
		return load.Command("XADD", keyOf(i), "*", "k", strconv.Itoa(i), "f", payload.Small())
	}
	each := max(n/len(conns), 1)
	took, err := load.Each(conns, func(_ int, c *load.Conn) error {
		return c.Pipeline(each, depth, add)
	})
	return float64(each*len(conns)) / took.Seconds(), err
}

func (j topicJob) drain(n, count int) (float64, error) {
	if err := (ruleJob{j.job}).fillValues(j.size(n), topicCustomers); err != nil {
		return 0, err
	}
	return drainGroup(j.job, j.size(n), count)
}

// wake returns the median time from sending an XADD until a blocked reader has the entry, in ms.
func (j topicJob) wake(grouped bool) (float64, error) {
	conns, err := load.DialMany(j.addr, 2)
	if err != nil {
		return 0, err
	}
	defer load.CloseAll(conns)
	reader, writer, cursor := conns[0], conns[1], "0"
	delays := make([]float64, j.scaled(200))
	for i := 0; i < len(delays) && err == nil; i++ {
		read := load.Command("XREAD", "BLOCK", "10000", "STREAMS", j.key, cursor)
		if grouped {
			read = load.Command("XREADGROUP", "GROUP", group, "c", "COUNT", "10", "BLOCK", "10000", "STREAMS", j.key, ">")
		}
		err = errors.Join(reader.Send(read), reader.Flush())
		time.Sleep(5 * time.Millisecond) // until the reader is blocked
		began := time.Now()
		err = errors.Join(err, writer.Send(load.Command("XADD", j.key, "*", "k", strconv.Itoa(i), "f", payload.Small())), writer.Flush())
		got, readErr := reader.Receive()
		delays[i] = time.Since(began).Seconds() * 1000
		added, addErr := writer.Receive()
		cursor, err = added.Text, errors.Join(err, readErr, addErr)
		if err == nil && !slices.Equal(entryIDs(got), []string{cursor}) {
			err = fmt.Errorf("the reader got %v instead of %s", entryIDs(got), cursor)
		}
	}
	slices.Sort(delays)
	return delays[len(delays)/2], err
}

// growTopic compares the fullest node with the whole topic, which each of 3 nodes would hold.
func growTopic(s *spread) ([]float64, error) {
	err := s.runOperation("SPLIT", "0", "0")
	for p := 1; p <= 8 && err == nil; p++ {
		first := 3*p + (p-1)/2 // each pair of partitions covers all nodes
		err = s.placeReplicas(p, first, first+1, first+2)
	}
	if err != nil {
		return nil, err
	}
	s.awaitBalancedLeaders()
	var addrs []string
	for _, m := range s.members {
		addrs = append(addrs, m.addr)
	}
	share := 0.0
	rates, err := againstBaseline(func(j *job, plain bool) (float64, error) {
		if plain {
			rate, err := addOrders(addrs, j.scaled(200_000), 16, streamOfCustomer)
			_, failed := j.do("FLUSHALL")
			return rate, errors.Join(err, failed)
		}
		return topicJob{job: j}.run(func(j topicJob) (float64, error) {
			rate, err := addOrders(addrs, j.scaled(200_000), 16, func(int) string { return j.key })
			if err == nil {
				share, err = fullestShare(s)
			}
			return rate, err
		})
	})(s.job)
	return []float64{share, rates[0]}, err
}

func fullestShare(s *spread) (float64, error) {
	whole, err := s.do("MEMORY", "USAGE", s.key)
	fullest, failed := s.maxOverNodes(func(m *server) (float64, error) {
		n, err := m.info("used_memory_dataset")
		return float64(n), err
	})
	return fullest / float64(whole.Int), errors.Join(err, failed)
}
