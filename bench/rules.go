//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

// ruleJob measures delivery rules. Each of its measurements begins with an empty stream.
type ruleJob struct{ *job }

const ackWait = "ACKWAIT 600000 "

// ruleCases measure each delivery rule relative to a baseline in the same round.
func ruleCases() (all []*testCase) {
	add := func(name, title, unit string, goal metric, measure func(j ruleJob, baseline bool) (float64, error)) {
		all = append(all, ratioCase("rules/"+name, title, unit, goal, measure))
	}
	drain := func(common, rule string) func(ruleJob, bool) (float64, error) {
		return func(j ruleJob, baseline bool) (float64, error) {
			if baseline {
				return j.drainWith(common)
			}
			return j.drainWith(common + rule)
		}
	}
	add("filter", "8 consumers, COUNT 100: a filter that matches everything / no filter", "entries/s", metric{minimum: 0.9}, drain("", "FILTER k order.*.paid"))
	add("fairby", "the same: FAIRBY with 1,000 values / ACKWAIT alone", "entries/s", metric{minimum: 0.7}, drain(ackWait, "FAIRBY k"))
	add("orderby", "the same: ORDERBY with 1,000 values / ACKWAIT alone", "entries/s", metric{minimum: 0.7}, drain(ackWait, "ORDERBY k"))
	add("skip", "entries skipped / entries read with XRANGE", "entries/s", metric{minimum: 5}, ruleJob.skip)
	for _, depth := range []int{1, 16} {
		title := fmt.Sprintf("XADD at depth %d: 100 filtered groups with a blocked reader each, of which one matches / one plain group", depth)
		add(fmt.Sprint("fanout/", depth), title, "entries/s", metric{minimum: 0.7}, func(j ruleJob, baseline bool) (float64, error) { return j.fanOut(depth, baseline) })
	}
	add("quiet", "FAIRBY: median delay of a quiet value behind a backlog of 5 million / with none", "ms", metric{lower: true, limit: 2}, ruleJob.quietDelay)
	return all
}

// ratioCase compares a variant with its baseline, which is measured in unit.
func ratioCase(name, title, unit string, goal metric, measure func(j ruleJob, baseline bool) (float64, error)) *testCase {
	goal.unit = "x"
	return &testCase{
		name: name, title: title, mode: always,
		metrics: []metric{goal, {name: "baseline", unit: unit}},
		measure: againstBaseline(func(j *job, baseline bool) (float64, error) { return measure(ruleJob{j}, baseline) }),
	}
}

// againstBaseline returns a measurement of two values: the ratio of a variant to its baseline, and the baseline. They take turns in
// running first, and each begins without the job's key.
func againstBaseline(measure func(j *job, baseline bool) (float64, error)) func(*job) ([]float64, error) {
	return func(j *job) (_ []float64, err error) {
		var results [2]float64
		for i := j.round; i < j.round+2 && err == nil; i++ {
			results[i%2], err = measure(j, i%2 == 1)
			err = errors.Join(err, j.deleteKey(j.key))
		}
		return []float64{results[0] / results[1], results[1]}, err
	}
}

func (j ruleJob) createGroup(name, settings string) error {
	_, err := j.do("XGROUP", "CREATE", j.key, name, "0", "MKSTREAM")
	if err == nil {
		_, err = j.do(append([]string{"XQ.SET", j.key, "GROUP", name}, strings.Fields(settings)...)...)
	}
	return err
}

// fillValues adds n entries, each with one of so many values at random.
func (j ruleJob) fillValues(n, values int) error {
	c, err := load.Dial(j.addr)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Pipeline(n, 10_000, func(int) []byte {
		return load.Command("XADD", j.key, "*", "k", "order."+strconv.Itoa(rand.IntN(values))+".paid", "f", payload.Small())
	})
}

// drainWith creates the group after the entries, so that the time includes sorting them.
func (j ruleJob) drainWith(settings string) (float64, error) {
	n := j.scaled(200_000)
	if err := errors.Join(j.fillValues(n, 1000), j.createGroup(group, settings)); err != nil {
		return 0, err
	}
	return drainGroup(j.job, n, 100)
}

func (j ruleJob) skip(baseline bool) (float64, error) {
	n := j.scaled(500_000)
	if err := j.fillValues(n, 1000); err != nil {
		return 0, err
	}
	c, err := load.Dial(j.addr)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	began := time.Now()
	if !baseline {
		err = j.createGroup(group, "FILTER k order.*.shipped")
		_, readErr := c.Do("XREADGROUP", "GROUP", group, "c", "STREAMS", j.key, ">")
		return float64(n) / time.Since(began).Seconds(), errors.Join(err, readErr, j.expectPending(0, j.key, group))
	}
	for from := "-"; ; {
		r, err := c.Do("XRANGE", j.key, from, "+", "COUNT", "1000")
		if err != nil || len(r.Elems) == 0 {
			return float64(n) / time.Since(began).Seconds(), err
		}
		from = "(" + r.Elems[len(r.Elems)-1].Elems[0].Text
	}
}

func (j ruleJob) fanOut(depth int, baseline bool) (rate float64, err error) {
	groups, n := 100, j.appended(depth)/4/depth*depth
	if baseline {
		groups = 1
	}
	conns, err := load.DialMany(j.addr, groups)
	if err != nil {
		return 0, err
	}
	var readers sync.WaitGroup
	defer readers.Wait()
	defer load.CloseAll(conns)
	for i, c := range conns {
		name, settings := strconv.Itoa(i), ""
		if !baseline {
			settings = "FILTER k order." + name + ".*"
		}
		err = errors.Join(err, j.createGroup(name, settings))
		readers.Go(func() {
			read := load.Command("XREADGROUP", "GROUP", name, "c", "COUNT", "1000", "BLOCK", "0", "NOACK", "STREAMS", j.key, ">")
			for ended := error(nil); ended == nil; {
				_, ended = c.Call(read)
			}
		})
	}
	if err != nil {
		return 0, err
	}
	return j.redisBenchmark(max(n, depth), 50, depth, "XADD", j.key, "*", "k", "order.0.paid", "f", randomEvent)
}

// quietDelay measures the time from the XADD of a quiet value to its delivery, in ms.
func (j ruleJob) quietDelay(baseline bool) (float64, error) {
	err := j.createGroup(group, ackWait+"FAIRBY k")
	if !baseline {
		err = errors.Join(err, j.fillValues(j.scaled(5_000_000), 1))
	}
	c, dialErr := load.Dial(j.addr)
	if dialErr != nil {
		return 0, dialErr
	}
	defer c.Close()
	delays := make([]float64, j.scaled(2000))
	for i := 0; i < len(delays) && err == nil; i++ {
		began := time.Now()
		id, addErr := c.Do("XADD", j.key, "*", "k", "quiet", "f", payload.Small())
		r, readErr := c.Do("XREADGROUP", "GROUP", group, "c", "COUNT", "10", "STREAMS", j.key, ">")
		delays[i], err = time.Since(began).Seconds()*1000, errors.Join(addErr, readErr)
		if err == nil && !slices.Contains(entryIDs(r), id.Text) {
			err = errors.New("the quiet value was not in the next read")
		}
	}
	slices.Sort(delays)
	return delays[len(delays)/2], err
}
