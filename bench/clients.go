//go:build linux

package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

const (
	// clientTime is the time after which the callers of a program begin no further unit.
	clientTime = 1500 * time.Millisecond
	// manyUnits is more than any client completes in clientTime.
	manyUnits = 1_000_000
)

// clientRow is a workload of a program in the directory clients, whose doc.go has their interface.
type clientRow struct {
	name, title string
	program     func(b *bench, sources string) (*exec.Cmd, error)
	callers     int
	maxUnits    int
	verify      func(j *job, units int) error // nil if the program checks the server itself
}

// clientCases compare client libraries and job queues on a standalone node and on Redis.
func clientCases() (all []*testCase) {
	for _, row := range []clientRow{
		{"go-redis/pipeline", "Pipeline with XADD and HSET", goClient, 100, manyUnits, expectWrites},
		{"go-redis/multi", "TxPipeline with XADD and HSET", goClient, 100, manyUnits, expectWrites},
		{"go-redis/watch", "Watch and GET, then TxPipeline with SET, XADD and HSET", goClient, 100, manyUnits, expectWrites},
		{"rueidis/pipeline", "DoMulti with XADD and HSET", goClient, 100, manyUnits, expectWrites},
		{"rueidis/multi", "DoMulti with MULTI, XADD, HSET and EXEC", goClient, 100, manyUnits, expectWrites},
		{"ioredis/pipeline", "pipeline() with XADD and HSET", nodeClient, 100, manyUnits, expectWrites},
		ioredisMulti(),
		{"node-redis/pipeline", "execAsPipeline() with XADD and HSET", nodeClient, 100, manyUnits, expectWrites},
		{"node-redis/multi", "multi() with XADD and HSET", nodeClient, 100, manyUnits, expectWrites},
		{"redis-py/multi", "pipeline(), which is a transaction, with XADD and HSET", pythonClient, 20, manyUnits, expectWrites},
		{"bullmq", "add jobs, then run them with as many empty handlers", nodeClient, 50, 8000, expectBullMQJobs},
		{"asynq", "add jobs, then run them with as many empty handlers", goClient, 50, 6000, expectAsynqJobs},
		{"sidekiq", "add jobs, then run them with as many empty handlers", sidekiqClient, 20, 5000, expectSidekiqJobs},
		// Each closed connection occupies a local port for a minute.
		{"connect", "a new connection for each XADD and HSET", goClient, 50, 8000, expectWrites},
	} {
		c := row.testCase()
		c.peers = []kind{redis}
		c.fresh = true
		c.metrics[0].goal = 0.9
		all = append(all, c)
	}
	return all
}

func ioredisMulti() clientRow {
	return clientRow{"ioredis/multi", "multi() with XADD and HSET", nodeClient, 100, manyUnits, expectWrites}
}

// clusterClientCase measures transactions that share a connection to the leader of three nodes.
// Its CPU time and syncs are those of the leader.
func clusterClientCase() *testCase {
	row := ioredisMulti()
	c := row.testCase()
	c.name += "/leader"
	c.title += ", leader of 3 nodes"
	c.measure = func(j *job) ([]float64, error) {
		values, err := j.throughLeader(row.measure)
		return values, errors.Join(err, j.deleteKey("stream"), j.deleteKey("hash"))
	}
	return clusterCase(*c)
}

func (row clientRow) testCase() *testCase {
	return &testCase{
		name:  "clients/" + row.name,
		title: fmt.Sprintf("%s, %d concurrent callers, fsync always", row.title, row.callers),
		table: "Client libraries and job queues, with concurrent callers.",
		mode:  always,
		metrics: []metric{
			{unit: "units/s"},
			{name: "server CPU", unit: "µs/unit", lower: true},
			{name: "client CPU", unit: "µs/unit", lower: true},
			{name: "per 100 units", unit: "syncs", lower: true},
		},
		measure: row.measure,
	}
}

func (row clientRow) measure(j *job) ([]float64, error) {
	cmd, err := row.command(j)
	if err != nil {
		return nil, err
	}
	cpuBefore, cpuErr := j.cpuTime()
	syncsBefore, syncsErr := j.ownInfo("log_syncs")
	if err := errors.Join(cpuErr, syncsErr); err != nil {
		return nil, err
	}
	units, seconds, clientCPU, err := runClient(cmd)
	if err != nil {
		return nil, err
	}
	cpuAfter, cpuErr := j.cpuTime()
	syncsAfter, syncsErr := j.ownInfo("log_syncs")
	values := []float64{units / seconds, (cpuAfter - cpuBefore) * 1e6 / units, clientCPU * 1e6 / units}
	if j.kind == millrace {
		values = append(values, (syncsAfter-syncsBefore)*100/units)
	}
	if row.verify != nil {
		err = row.verify(j, int(units))
	}
	return values, errors.Join(cpuErr, syncsErr, err)
}

// runClient runs a program, and returns the three numbers that it prints.
func runClient(cmd *exec.Cmd) (units, seconds, cpu float64, err error) {
	out, err := cmd.Output()
	if err != nil {
		return 0, 0, 0, fmt.Errorf("%v: %w", cmd, err)
	}
	if _, err := fmt.Sscanf(string(out), "%g %g %g\n", &units, &seconds, &cpu); err != nil {
		return 0, 0, 0, fmt.Errorf("parse the output %q of %v: %w", out, cmd, err)
	}
	return units, seconds, cpu, nil
}

func (row clientRow) command(j *job) (*exec.Cmd, error) {
	module, err := moduleDir()
	if err != nil {
		return nil, err
	}
	host, port, err := net.SplitHostPort(j.addr)
	if err != nil {
		return nil, err
	}
	cmd, err := row.program(j.bench, filepath.Join(module, "bench/clients"))
	if err != nil {
		return nil, err
	}
	cmd.Stderr = os.Stderr
	cmd.Env = append(os.Environ(),
		"BENCH_WORKLOAD="+row.name,
		"BENCH_HOST="+host,
		"BENCH_PORT="+port,
		fmt.Sprint("BENCH_CALLERS=", row.callers),
		fmt.Sprint("BENCH_UNITS=", j.scaled(row.maxUnits)),
		fmt.Sprint("BENCH_MILLISECONDS=", clientTime.Milliseconds()),
	)
	return cmd, nil
}

func goClient(b *bench, sources string) (*exec.Cmd, error) {
	program := filepath.Join(b.dir, filepath.Base(sources))
	if _, err := os.Stat(program); err != nil {
		if out, err := exec.Command("go", "-C", sources, "build", "-o", program, ".").CombinedOutput(); err != nil {
			return nil, fmt.Errorf("build %s: %w: %s", sources, err, out)
		}
	}
	return exec.Command(program), nil
}

func riverClient(b *bench, sources string) (*exec.Cmd, error) {
	return goClient(b, filepath.Join(sources, "../river"))
}

// nodeClient runs with the libraries of the compatibility tests.
func nodeClient(b *bench, sources string) (*exec.Cmd, error) {
	dir, err := b.nodePrograms()
	if err != nil {
		return nil, err
	}
	source, err := os.ReadFile(filepath.Join(sources, "node.mjs"))
	if err != nil {
		return nil, err
	}
	program := filepath.Join(dir, "bench-clients.mjs")
	return exec.Command("node", program), os.WriteFile(program, source, 0o600)
}

// pythonClient prefers the python3 in PATH to the system's, for which Debian installs redis-py.
func pythonClient(_ *bench, sources string) (*exec.Cmd, error) {
	for _, python := range []string{"python3", "/usr/bin/python3"} {
		if exec.Command(python, "-c", "import redis").Run() == nil {
			return exec.Command(python, "-B", filepath.Join(sources, "redis_py.py")), nil
		}
	}
	return nil, fmt.Errorf("python3 with redis-py is %w", errNotInstalled)
}

func sidekiqClient(_ *bench, sources string) (*exec.Cmd, error) {
	sidekiq := findProgram("sidekiq")
	if sidekiq == "" {
		return nil, fmt.Errorf("sidekiq is %w", errNotInstalled)
	}
	return exec.Command(sidekiq, "-r", filepath.Join(sources, "sidekiq_jobs.rb")), nil
}

func expectWrites(j *job, units int) error {
	return errors.Join(j.expectOnEach(units, "XLEN", "stream"), j.expectOnEach(units, "HLEN", "hash"))
}

func expectBullMQJobs(j *job, jobs int) error {
	return j.expectInt(jobs, "ZCARD", "bull:jobs:completed")
}

func expectAsynqJobs(j *job, jobs int) error {
	return j.expectCounter(jobs, "asynq:{default}:processed")
}

func expectSidekiqJobs(j *job, jobs int) error {
	return errors.Join(j.expectCounter(jobs, "stat:processed"), j.expectInt(0, "LLEN", "queue:default"))
}

// expectCounter checks the value of a string key.
func (j *job) expectCounter(want int, key string) error {
	r, err := j.do("GET", key)
	if err == nil && r.Text != strconv.Itoa(want) {
		return fmt.Errorf("%s: %s is %q, not %d", j.kind, key, r.Text, want)
	}
	return err
}
