//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

const manyShards = 256

// topicCost measures the CPU time of a node, for a topic with 256 shards or for its baseline.
type topicCost struct {
	*job
	baseline bool
}

// topicCostCases measure topics with many workers, followers, groups or other topics. -scale multiplies
// their number.
func topicCostCases() (all []*testCase) {
	for _, c := range []struct {
		name, title, unit string
		goal              float64
		measure           func(topicCost) (float64, error)
	}{
		{"idle", "256 idle workers / on a plain stream", "% of a core", 2, func(j topicCost) (float64, error) { return j.idleWorkers() }},
		{"exclusive", "256 idle workers with EXCLUSIVE / on a plain stream", "% of a core", 3, func(j topicCost) (float64, error) { return j.idleWorkers("EXCLUSIVE") }},
		{"delay", "the slowest SET while 256 workers join with EXCLUSIVE and wait / on a plain stream", "ms", 0, topicCost.slowestSet},
		{"job", "a job, with 300 waiting workers / on a plain stream", "ms", 2, topicCost.jobs},
		{"followers", "an entry, with ten followers / on a plain stream", "ms", 3, topicCost.followers},
		{"groups", "adding 200 filtered groups / 20", "ms", 12, topicCost.groups},
		{"topics/16", "1,000 idle topics of 16 shards / 100", "% of a core", 1.5, func(j topicCost) (float64, error) { return j.idleTopics(16) }},
		{"topics/256", "1,000 idle topics of 256 shards / 100", "% of a core", 1.5, func(j topicCost) (float64, error) { return j.idleTopics(manyShards) }},
	} {
		all = append(all, &testCase{
			name: "shards/node/" + c.name, title: c.title, mode: always, rounds: 3, fresh: true,
			metrics: []metric{{unit: "x", lower: true, limit: c.goal}, {name: "baseline", unit: c.unit}},
			measure: func(j *job) ([]float64, error) {
				if strings.HasPrefix(c.name, "topics/") {
					j.round = 1 // the baseline runs first, or it would pay for deleting the many topics
				}
				return againstBaseline(func(j *job, baseline bool) (float64, error) { return c.measure(topicCost{j, baseline}) })(j)
			},
		})
	}
	return all
}

// cpuMs returns the CPU time that the node uses during work.
func (j topicCost) cpuMs(work func() error) (float64, error) {
	before, err := j.cpuTime()
	workErr := work()
	after, afterErr := j.cpuTime()
	return 1000 * (after - before), errors.Join(err, workErr, afterErr)
}

// cpuPercent returns the share of a core that the node uses in a period after a warm-up.
func (j topicCost) cpuPercent(warmUp, period time.Duration) (float64, error) {
	time.Sleep(j.scaledDuration(warmUp))
	period = j.scaledDuration(period)
	ms, err := j.cpuMs(func() error {
		time.Sleep(period)
		return nil
	})
	return ms / period.Seconds() / 10, err
}

func (j topicCost) createTopic(key string, shards int) error {
	_, err := j.do("XQ.TOPIC", key, "SHARDS", strconv.Itoa(shards), "KEY", "k")
	return err
}

func (j topicCost) createGroup(key, name string, settings ...string) error {
	_, err := j.do("XGROUP", "CREATE", key, name, "0", "MKSTREAM")
	_, failed := j.do(append([]string{"XQ.SET", key, "GROUP", name}, settings...)...)
	return errors.Join(err, failed)
}

// beside creates the queue, and calls measure while n clients run.
func (j topicCost) beside(n int, settings []string, client func(int, *load.Conn) error, measure func() (float64, error)) (_ float64, err error) {
	if !j.baseline {
		err = j.createTopic(j.key, manyShards)
	}
	if err := errors.Join(err, j.createGroup(j.key, group, append(settings, "ACKWAIT", "30000")...)); err != nil {
		return 0, err
	}
	conns, err := load.DialMany(j.addr, n)
	if err != nil {
		return 0, err
	}
	var running sync.WaitGroup
	errs := make([]error, n)
	for i, c := range conns {
		running.Go(func() {
			if err := client(i, c); !errors.Is(err, net.ErrClosed) {
				errs[i] = err
			}
		})
	}
	result, err := measure()
	load.CloseAll(conns)
	running.Wait()
	return result, errors.Join(err, cmp.Or(errs...))
}

// worker returns a client that reports each job that it has acknowledged.
func (j topicCost) worker(done chan<- struct{}) func(int, *load.Conn) error {
	return func(i int, c *load.Conn) error {
		read := load.Command("XREADGROUP", "GROUP", group, fmt.Sprint("w", i), "COUNT", "1", "BLOCK", "5000", "STREAMS", j.key, ">")
		for {
			reply, err := c.Call(read)
			for _, id := range entryIDs(reply) {
				_, err = c.Do("XACK", j.key, group, id)
				done <- struct{}{}
			}
			if err != nil {
				return err
			}
		}
	}
}

func (j topicCost) idleWorkers(settings ...string) (float64, error) {
	return j.beside(j.scaled(256), settings, j.worker(nil), func() (float64, error) { return j.cpuPercent(9*time.Second, 15*time.Second) })
}

func (j topicCost) slowestSet() (float64, error) {
	return j.beside(j.scaled(256), []string{"EXCLUSIVE"}, j.worker(nil), func() (slowest float64, err error) {
		for end := time.Now().Add(j.scaledDuration(10 * time.Second)); err == nil && time.Now().Before(end); time.Sleep(2 * time.Millisecond) {
			began := time.Now()
			_, err = j.do("SET", "other", "value")
			slowest = max(slowest, time.Since(began).Seconds()*1000)
		}
		return slowest, err
	})
}

// perEntry returns the CPU time of an entry in ms. It adds the next one when all receivers wait again.
func (j topicCost) perEntry(received chan struct{}) (float64, error) {
	time.Sleep(j.scaledDuration(time.Second))
	n := min(j.scaled(500), 500)
	ms, err := j.cpuMs(func() error {
		for i := range n {
			if _, err := j.do("XADD", j.key, "*", "k", strconv.Itoa(i), "f", payload.Small()); err != nil {
				return err
			}
			for range cap(received) {
				select {
				case <-received:
				case <-time.After(time.Minute):
					return fmt.Errorf("entry %d was not delivered", i)
				}
			}
			time.Sleep(2 * time.Millisecond)
		}
		return nil
	})
	return ms / float64(n), err
}

func (j topicCost) jobs() (float64, error) {
	done := make(chan struct{}, 1)
	return j.beside(j.scaled(300), nil, j.worker(done), func() (float64, error) { return j.perEntry(done) })
}

func (j topicCost) followers() (float64, error) {
	received := make(chan struct{}, j.scaled(10))
	follow := func(_ int, c *load.Conn) error {
		for cursor := "0"; ; {
			reply, err := c.Do("XREAD", "COUNT", "100", "BLOCK", "5000", "STREAMS", j.key, cursor)
			if err != nil {
				return err
			}
			for _, cursor = range entryIDs(reply) {
				received <- struct{}{}
			}
		}
	}
	return j.beside(cap(received), nil, follow, func() (float64, error) { return j.perEntry(received) })
}

// count scales n, and returns a tenth for the baseline.
func (j topicCost) count(n int) int {
	if j.baseline {
		n /= 10
	}
	return j.scaled(n)
}

func (j topicCost) groups() (float64, error) {
	if err := j.createTopic(j.key, manyShards); err != nil {
		return 0, err
	}
	return j.cpuMs(func() (err error) {
		for i := 0; err == nil && i < j.count(200); i++ {
			err = j.createGroup(j.key, fmt.Sprint("g", i), "FILTER", "type", fmt.Sprint("t", i))
		}
		return err
	})
}

// idleTopics measures for a minute, which includes one sample of the metrics history.
func (j topicCost) idleTopics(shards int) (float64, error) {
	_, err := j.do("FLUSHALL")
	for i := 0; err == nil && i < j.count(1000); i++ {
		key := fmt.Sprint(j.key, i)
		err = errors.Join(j.createTopic(key, shards), j.createGroup(key, group))
	}
	if err != nil {
		return 0, err
	}
	return j.cpuPercent(10*time.Second, time.Minute)
}
