//go:build linux

package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

const (
	longCommands    = 3_200_000
	longConnections = 50
	// sameAsRelease is the goal of a case that must not become slower.
	sameAsRelease = 0.95
)

// longCases compare long pipelined loads with Redis, and with the last release.
func longCases() []*testCase {
	all := []*testCase{
		longCase("xadd/16", "XADD of 100 B, depth 16", 1.6, 0, benchmarked(16, "XADD s * f "+randomEvent)),
		longCase("xadd/128", "XADD of 100 B, depth 128", 2.1, 0, addAtDepth128),
		longCase("xadd/maxlen", "XADD with MAXLEN ~, depth 128", 2.1, 0, benchmarked(128, "XADD s MAXLEN ~ 1000000 * f "+randomEvent)),
		longCase("xadd/idmp", "XADD with IDMP, depth 128", 1.6, 0, addIdempotently),
		longCase("xadd/streams", "XADD to 1,000 streams, depth 128", 1.6, 0, benchmarked(128, "-r 1000 XADD s:__rand_int__ * f "+randomEvent)),
	}
	for _, test := range strings.Fields("set hset sadd lpush zadd") {
		all = append(all, longCase(test, "the test "+test+" of redis-benchmark, depth 16", 1, 0, benchmarked(16, "-r 100000 -t "+test)))
	}
	all = append(all, longCase("sadd-new", "SADD of new members, depth 16", 1, 0, benchmarked(16, "-r 2000000000 -t sadd")))
	beside := longCase("beside", "p99 of XADD at 50/s beside XADD at depth 128", 0, sameAsRelease, latencyBesideLoad)
	beside.metrics[0].unit, beside.metrics[0].lower = "ms", true
	replay := longCase("replay", "from kill -9 after XADD at depth 128 to the first reply", 0, sameAsRelease, replayLoad)
	replay.metrics[0].unit, replay.metrics[0].lower = "s", true
	return append(all,
		longCase("xack", "XACK of one entry, depth 16", 1, 0, acknowledgeEach),
		longCase("multi", "XADD in transactions of 128", 1, 0, addInTransactions),
		longCase("get", "GET, depth 16", 0, sameAsRelease, benchmarked(16, "-t get")),
		beside, replay, longClusterCase("leader", false), longClusterCase("follower", true))
}

// longCase returns a case with a goal against Redis, and one against the last release. 0 is no goal.
func longCase(name, title string, toRedis, toRelease float64, measure func(*job) (float64, error)) *testCase {
	c := &testCase{
		name: "long/" + name, title: fmt.Sprintf("%s, %d connections, fsync always", title, longConnections),
		table: "3.2 million commands", mode: always, peers: []kind{released}, fresh: true,
		metrics: []metric{{unit: "commands/s", goal: toRedis, goals: map[kind]float64{released: toRelease}}},
		measure: func(j *job) ([]float64, error) {
			value, err := measure(j)
			return []float64{value}, err
		},
	}
	if toRedis > 0 {
		c.peers = append(c.peers, redis)
	}
	return c
}

func longClusterCase(role string, follower bool) *testCase {
	c := longCase(role, "3 nodes: XADD through the "+role+", depth 128", 0, 1.3, func(j *job) (float64, error) {
		at, err := pipelineSetup{follower: follower}.connectedNode(j)
		if err != nil {
			return 0, err
		}
		return addAtDepth128(at)
	})
	c.nodes = clusterNodes
	return c
}

// longCount returns the number of commands of a round, in whole pipelines for each connection.
func (j *job) longCount(depth int) int {
	unit := depth * longConnections
	return max(j.scaled(longCommands)/unit, 1) * unit
}

// benchmarked runs redis-benchmark with further options, or a command.
func benchmarked(depth int, words string) func(*job) (float64, error) {
	return func(j *job) (float64, error) {
		return j.redisBenchmark(j.longCount(depth), longConnections, depth, strings.Fields(words)...)
	}
}

func addAtDepth128(j *job) (float64, error) {
	rate, err := benchmarked(128, "XADD s * f "+randomEvent)(j)
	return rate, errors.Join(err, j.expectOnEach(j.longCount(128), "XLEN", "s"))
}

func addIdempotently(j *job) (float64, error) {
	// The servers' defaults differ, and this is the most that Redis accepts.
	_, err := j.do("CONFIG", "SET", "stream-idmp-maxsize", "10000")
	if err != nil && strings.Contains(err.Error(), "Unknown option") {
		return 0, fmt.Errorf("a Redis with IDMP (8.6 or later) is %w", errNotInstalled)
	}
	if err != nil {
		return 0, err
	}
	return benchmarked(128, "-r 1000000000 XADD s IDMP p __rand_int__ * f "+randomEvent)(j)
}

// acknowledgeEach delivers all entries of a stream, and then measures their acknowledgment.
func acknowledgeEach(j *job) (float64, error) {
	const depth, batch = 16, 10_000
	n := j.longCount(depth)
	err := j.fillUp(j.key, 0, n, payload.Small)
	c, failed := load.Dial(j.addr)
	if failed != nil {
		return 0, failed
	}
	defer c.Close()
	err = errors.Join(err, c.Skip("XGROUP", "CREATE", j.key, group, "0"))
	for read := 0; read < n && err == nil; read += batch {
		err = c.Skip("XREADGROUP", "GROUP", group, "c", "COUNT", strconv.Itoa(batch), "STREAMS", j.key, ">")
	}
	if err := errors.Join(err, j.expectPending(n, j.key, group)); err != nil {
		return 0, err
	}
	took, err := tieredJob{j}.onFifty(func(conn int, c *load.Conn) error {
		return c.Pipeline(n/longConnections, depth, func(i int) []byte {
			entry := (i/depth*longConnections+conn)*depth + i%depth + 1 // connections take turns, as workers do
			return load.Command("XACK", j.key, group, strconv.Itoa(entry)+"-1")
		})
	})
	return float64(n) / took, errors.Join(err, j.expectPending(0, j.key, group))
}

// addInTransactions sends each transaction as one pipeline. MULTI and EXEC do not count as commands.
func addInTransactions(j *job) (float64, error) {
	const adds = 128
	const depth = adds + 2
	command := func(i int) []byte {
		switch i % depth {
		case 0:
			return load.Command("MULTI")
		case depth - 1:
			return load.Command("EXEC")
		}
		return j.add()
	}
	n := j.longCount(adds)
	took, err := tieredJob{j}.onFifty(func(_ int, c *load.Conn) error {
		return c.Pipeline(n/longConnections/adds*depth, depth, command)
	})
	return float64(n) / took, errors.Join(err, j.expectInt(n, "XLEN", j.key))
}

func latencyBesideLoad(j *job) (float64, error) {
	const rate = 50 // a reply takes about 10 ms, so one connection could not send many more
	h, err := j.latencyDuring(j.add, rate, func(*load.Conn) error {
		_, err := addAtDepth128(j)
		return err
	})
	if err != nil {
		return 0, err
	}
	return milliseconds(h, 99), nil
}

func replayLoad(j *job) (float64, error) {
	if _, err := addAtDepth128(j); err != nil {
		return 0, err
	}
	took, err := j.restart(j.longCount(128), "XLEN", "s")
	if err != nil {
		return 0, err
	}
	return took[0], nil
}
