//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/bench/load"
)

const (
	// diskEntries is the length of a 20 GB stream, for a Millrace with 1 GB of memory. The baseline servers get only peerEntries,
	// because some of them keep all entries in memory.
	diskEntries = 200_000_000
	diskMemory  = 1 << 30
	peerEntries = 1_000_000
	// order is a 100-byte value into which redis-benchmark substitutes three random numbers. It uses single quotes because
	// redis-benchmark does not escape double quotes in its report.
	order = "{'order':__rand_int__,'customer':__rand_int__,'cents':__rand_int__,'state':'paid','currency':'EUR'}"
)

// diskCases measure a stream that is larger than memory. The measurements share one case because filling the stream is slow.
func diskCases() []*testCase {
	of := func(name, unit string, goal float64) metric {
		return metric{name: name, unit: unit, goals: map[kind]float64{millraceInMemory: goal}}
	}
	all := []*testCase{{
		name: "disk/stream", title: "a stream of 20 GB in entries of 100 B, with maxmemory 1 GB; the peers have 100 MB, Kvrocks 2 MB", mode: always, rounds: 3,
		peers: []kind{millraceInMemory, redis, kvrocks},
		metrics: []metric{
			of("XADD at depth 1", "entries/s", 0.95), of("XADD at depth 16", "entries/s", 0.95), of("XADD at depth 128", "entries/s", 0.95),
			of("8 consumers at the tail", "entries/s", 0.95), of("XRANGE from the beginning", "entries/s", 0.5),
			of("8 consumers from the beginning", "entries/s", 0.5),
			{name: "p99 of XADD beside that XRANGE / quiet", unit: "x", lower: true, limit: 2},
			{name: "p99 of XADD beside one consumer from the beginning / quiet", unit: "x", lower: true, limit: 2},
			{name: "one old entry, 50 connections, p50", unit: "ms", lower: true, limit: 1},
			{name: "one old entry, 50 connections, p99", unit: "ms", lower: true, limit: 10},
			{name: "memory of the process", unit: "MB", lower: true}, {name: "from kill -9 to the first reply", unit: "s", lower: true},
		},
		setup: (*job).fillDisk, measure: (*job).onDisk,
	}}
	for _, c := range jetstreamCases() {
		if c.name == "jetstream-synced/publish/16" || c.name == "jetstream/consume" {
			c.name, c.title = "disk/"+c.name, c.title+", while all but 1 MB goes to disk"
			c.setup = func(j *job) error { return j.setOwn("stream-memory", "1mb") }
			all = append(all, c)
		}
	}
	return all
}

// setOwn changes a setting if the server is the Millrace under test, and does nothing on a baseline server.
func (j *job) setOwn(name, value string) error { return j.doOwn("CONFIG", "SET", name, value) }

// doOwn is like setOwn for any command.
func (s *server) doOwn(args ...string) (err error) {
	if s.kind == millrace {
		_, err = s.do(args...)
	}
	return err
}

// minMemory is the lowest maxmemory of a scaled case.
const minMemory = 128 << 20

func (j *job) memoryLimit() int { return max(j.scaled(diskMemory), minMemory) }

func (j *job) limitMemory() error {
	return errors.Join(j.setOwn("maxmemory", strconv.Itoa(j.memoryLimit())), j.setOwn("stream-memory", "auto"))
}

// peerEntryCount returns the number of entries that a baseline server holds. The work per round is derived from this number. Kvrocks
// gets fewer entries because it syncs for each one.
func (j *job) peerEntryCount() int {
	n := min(j.scaled(diskEntries), peerEntries)
	if j.kind == kvrocks {
		n = min(n, peerEntries/50)
	}
	return n
}

func (j *job) fillDisk() error {
	n := j.peerEntryCount()
	if j.kind == millrace {
		n = j.scaled(diskEntries)
	}
	if err := j.limitMemory(); err != nil {
		return err
	}
	_, err := j.addOrders(n, 128)
	return err
}

func (j *job) addOrders(n, depth int) (float64, error) {
	return j.redisBenchmark(max(n/depth, 1)*depth, 50, depth, "-r", "1000000000", "XADD", longStream, "*", "f", order)
}

// onDisk runs one round of disk/stream.
func (j *job) onDisk() (values []float64, err error) {
	add := func(value float64, failed error) { values, err = append(values, value), errors.Join(err, failed) }
	n := j.peerEntryCount() / 4
	tail, behind := fmt.Sprint("tail", j.round), fmt.Sprint("behind", j.round)
	add(j.addOrders(n/8, 1))
	add(j.addOrders(n, 16))
	if _, err := j.do("XGROUP", "CREATE", longStream, tail, "$"); err != nil {
		return nil, err
	}
	add(j.addOrders(n, 128))
	add(j.consumeOld(tail, 8, n-128))
	scan := func(c *load.Conn) error { return c.Skip("XRANGE", longStream, "-", "+", "COUNT", strconv.Itoa(2*n)) }
	add(j.rateOf(2*n, scan))
	if _, err := j.do("XGROUP", "CREATE", longStream, behind, "0"); err != nil {
		return nil, err
	}
	add(j.consumeOld(behind, 8, n))
	quiet, failed := j.baselineP99()
	for _, work := range []func(*load.Conn) error{scan, func(c *load.Conn) error { return readOld(c, behind, "alone", n/200*100) }} {
		p99, err := j.p99During(work)
		add(p99/quiet, errors.Join(failed, err))
	}
	p50, p99, failed := j.pointReads(max(n/2500, 1))
	add(p50, failed)
	add(p99, nil)
	rss, failed := j.rss()
	add(rss/1e6, failed)
	j.kill()
	began := time.Now()
	failed = j.run()
	add(time.Since(began).Seconds(), errors.Join(failed, j.limitMemory()))
	return values, err
}

// rateOf times work, which processes n items, and returns the items per second.
func (j *job) rateOf(n int, work func(*load.Conn) error) (float64, error) {
	conns, err := load.DialMany(j.addr, 1)
	if err != nil {
		return 0, err
	}
	defer load.CloseAll(conns)
	took, err := load.Each(conns, func(_ int, c *load.Conn) error { return work(c) })
	return float64(n) / took.Seconds(), err
}

// consumeOld reads and acknowledges a total of n entries with several consumers of a group, and returns the entries per second.
func (j *job) consumeOld(group string, consumers, n int) (float64, error) {
	conns, err := load.DialMany(j.addr, consumers)
	if err != nil {
		return 0, err
	}
	defer load.CloseAll(conns)
	each := n / consumers / 100 * 100
	took, err := load.Each(conns, func(i int, c *load.Conn) error { return readOld(c, group, fmt.Sprint("c", i), each) })
	return float64(each*consumers) / took.Seconds(), err
}

// readOld reads and acknowledges n entries, 100 at a time.
func readOld(c *load.Conn, group, consumer string, n int) error {
	for ; n > 0; n -= 100 {
		r, err := c.Do("XREADGROUP", "GROUP", group, consumer, "COUNT", "100", "STREAMS", longStream, ">")
		ids := entryIDs(r)
		if err != nil || len(ids) != 100 {
			return errors.Join(err, fmt.Errorf("XREADGROUP has delivered %d entries of 100", len(ids)))
		}
		if _, err := c.Do(append([]string{"XACK", longStream, group}, ids...)...); err != nil {
			return err
		}
	}
	return nil
}

// pointReads reads n single entries from the first half of the stream on each of 50 connections, and returns the latencies in ms.
func (j *job) pointReads(n int) (p50, p99 float64, err error) {
	first, err := j.firstTime("XRANGE", longStream, "-", "+", "COUNT", "1")
	last, failed := j.firstTime("XREVRANGE", longStream, "+", "-", "COUNT", "1")
	conns, dialed := load.DialMany(j.addr, 50)
	if err = errors.Join(err, failed, dialed); err != nil {
		return 0, 0, err
	}
	defer load.CloseAll(conns)
	took := make([]float64, n*len(conns))
	_, err = load.Each(conns, func(i int, c *load.Conn) error {
		for k := range n {
			began := time.Now()
			r, err := c.Do("XRANGE", longStream, strconv.Itoa(first+rand.IntN((last-first)/2+1)), "+", "COUNT", "1")
			if err != nil || len(r.Elems) != 1 {
				return errors.Join(err, errors.New("XRANGE has found no entry"))
			}
			took[i*n+k] = time.Since(began).Seconds() * 1000
		}
		return nil
	})
	slices.Sort(took)
	return took[len(took)/2], took[len(took)*99/100], err
}

// firstTime runs a command and returns the millisecond part of the first ID in its reply.
func (j *job) firstTime(command ...string) (int, error) {
	r, err := j.do(command...)
	if err != nil || len(r.Elems) == 0 {
		return 0, errors.Join(err, errors.New("the stream is empty"))
	}
	ms, _, _ := strings.Cut(r.Elems[0].Elems[0].Text, "-")
	return strconv.Atoi(ms)
}
