//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/bench/load"
)

// recordJob measures the records of jobs.
type recordJob struct{ ruleJob }

const withHistory = ackWait + "HISTORY 86400000 "

// maxAwaited keeps the connections within the ports of one address, and a limit of 20,000 open files.
const maxAwaited = 18_000

func jobCases() (all []*testCase) {
	add := func(name, title, unit string, goal metric, measure func(j recordJob, baseline bool) (float64, error)) {
		all = append(all, ratioCase("jobs/"+name, title, unit, goal, func(j ruleJob, baseline bool) (float64, error) {
			return measure(recordJob{j}, baseline)
		}))
	}
	drain := func(settings string) func(recordJob, bool) (float64, error) {
		return func(j recordJob, baseline bool) (float64, error) {
			if baseline {
				return j.drainWith(ackWait)
			}
			return j.drainWith(settings)
		}
	}
	add("history", "8 consumers, COUNT 100: HISTORY / ACKWAIT alone", "entries/s", metric{minimum: 0.85}, drain(withHistory))
	add("history-full", "the same, while each record displaces another", "entries/s", metric{minimum: 0.85}, drain(withHistory+"HISTORYBYTES 320000"))
	add("waiters", "the same with HISTORY: 10,000 blocked XQ.JOB calls for other jobs of the stream / none", "entries/s", metric{minimum: 0.9}, recordJob.drainBesideWaiters)
	add("lookup", "XQ.JOB for random jobs at depth 100: a million records / a thousand", "µs", metric{lower: true, limit: 2}, recordJob.lookup)
	return append(all, &testCase{
		name: "jobs/none", title: "8 consumers, COUNT 100: ACKWAIT alone", mode: always, peers: []kind{released}, fresh: true,
		metrics: []metric{{unit: "entries/s", goal: 0.98}},
		measure: func(j *job) ([]float64, error) {
			rate, err := ruleJob{j}.drainWith(ackWait)
			return []float64{rate}, err
		},
	}, &testCase{
		name: "jobs/memory", title: "MEMORY USAGE for each of a million finished jobs without a result", mode: always, rounds: 1,
		metrics: []metric{{unit: "bytes", lower: true, limit: 32}},
		measure: func(j *job) ([]float64, error) { return recordJob{ruleJob{j}}.memory() },
	})
}

// pipeline sends the commands for the numbers from 1 to n.
func (j recordJob) pipeline(n, depth int, command func(number string) []string) error {
	c, err := load.Dial(j.addr)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Pipeline(n, depth, func(i int) []byte { return load.Command(command(strconv.Itoa(i + 1))...) })
}

// addNumbered adds the jobs 1-0 to n-0.
func (j recordJob) addNumbered(n int) error {
	return j.pipeline(n, 10_000, func(id string) []string { return []string{"XADD", j.key, id, "f", "v"} })
}

// finish leaves the records of n jobs, without their entries.
func (j recordJob) finish(n int) error {
	if err := errors.Join(j.addNumbered(n), j.createGroup(group, withHistory+"HISTORYBYTES 1000000000")); err != nil {
		return err
	}
	_, err := drainGroup(j.job, n, 100)
	if err == nil {
		err = j.expectInt(n, "XTRIM", j.key, "MAXLEN", "0")
	}
	if err != nil {
		return err
	}
	first, err := j.do("XQ.JOB", j.key, group, "1")
	if err == nil && first.Elems[3].Text != "done" {
		return fmt.Errorf("the first job is %s", first.Elems[3].Text)
	}
	return err
}

func (j recordJob) lookup(baseline bool) (float64, error) {
	records, calls := j.scaled(1_000_000), j.scaled(100_000)
	if baseline {
		records = 1000
	}
	if err := j.finish(records); err != nil {
		return 0, err
	}
	began := time.Now()
	err := j.pipeline(calls, 100, func(string) []string { return []string{"XQ.JOB", j.key, group, strconv.Itoa(1 + rand.IntN(records))} })
	return time.Since(began).Seconds() * 1e6 / float64(calls), err
}

func (j recordJob) memory() ([]float64, error) {
	n := j.scaled(1_000_000)
	if err := j.finish(n); err != nil {
		return nil, err
	}
	usage, err := j.do("MEMORY", "USAGE", j.key)
	return []float64{float64(usage.Int) / float64(n)}, err
}

// drainBesideWaiters awaits jobs of a second queue on the stream, which the first one skips.
func (j recordJob) drainBesideWaiters(baseline bool) (float64, error) {
	awaited, n := min(j.scaled(waiters), maxAwaited), j.scaled(200_000)
	_, err := j.do("CONFIG", "SET", "maxclients", strconv.Itoa(max(awaited, waiters)+500))
	err = errors.Join(err, j.addNumbered(awaited), j.createGroup("awaited", withHistory), j.createGroup(group, withHistory))
	_, seekErr := j.do("XGROUP", "SETID", j.key, group, "$")
	if err := errors.Join(err, seekErr, j.fillValues(n, 1000)); err != nil {
		return 0, err
	}
	length := awaited + n
	if baseline {
		awaited = 0
	}
	conns, err := load.DialMany(j.addr, awaited)
	if err != nil {
		return 0, err
	}
	defer load.CloseAll(conns)
	for i, c := range conns {
		err = errors.Join(err, c.Send(load.Command("XQ.JOB", j.key, "awaited", strconv.Itoa(i+1), "BLOCK", "0")), c.Flush())
	}
	if err := errors.Join(err, j.awaitBlocked(awaited)); err != nil {
		return 0, err
	}
	return drainLast(j.job, n, length, 100)
}
