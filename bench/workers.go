//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// bullMQPackages are the newest major versions. The other cases keep the BullMQ of the compatibility tests.
var bullMQPackages = []string{"bullmq@6.9.14", "ioredis@6.2.0"}

// celeryPools are the candidates for Celery's best rate. The pool solo ignores the concurrency,
// and gevent is half as fast as these.
var celeryPools = []string{"solo", "threads", "prefork"}

// workerCases compare the packages in clients on Millrace with the usual library on Redis. Each
// program adds its jobs first, and times a worker from its first handler call to its last.
func workerCases() []*testCase {
	return []*testCase{{
		name: "workers/node", title: "Node.js worker against BullMQ: empty handlers, concurrency 50, fsync always",
		mode: always, peers: []kind{redis}, fresh: true,
		metrics: []metric{{unit: "jobs/s", goal: 3}},
		measure: func(j *job) ([]float64, error) { return j.nodeRates("clients/node/test/speed.mjs", 50_000) },
	}, {
		name: "workers/workflows", title: "Node.js workflows against BullMQ's flows: one at a time, concurrency 50, fsync always",
		mode: always, peers: []kind{redis}, fresh: true,
		metrics: []metric{{name: "fan-in of 1,000", unit: "jobs/s", goal: 2}, {name: "chain of 100", unit: "jobs/s", goal: 1.1}},
		measure: func(j *job) ([]float64, error) { return j.nodeRates("bench/clients/workflows.mjs", 20_000) },
	}, {
		name: "workers/python", title: "Python worker against Celery's fastest pool: empty handlers, concurrency 50, fsync always",
		mode: always, peers: []kind{redis}, fresh: true,
		metrics: []metric{{name: "plain handler", unit: "jobs/s", goal: 5}, {name: "async handler", unit: "jobs/s", goal: 5}},
		measure: (*job).pythonWorker,
	}}
}

// nodeRates runs a program of the module with the Node package, or with BullMQ on a peer.
func (j *job) nodeRates(path string, jobs int) ([]float64, error) {
	module, err := moduleDir()
	if err != nil {
		return nil, err
	}
	ours := filepath.Join(module, "clients/node/dist/index.js")
	if _, err := os.Stat(ours); err != nil {
		return nil, fmt.Errorf("clients/node is %w: run clients/install", errNotInstalled)
	}
	program := filepath.Join(module, path)
	if j.kind == millrace {
		return j.workerRates(exec.Command("node", program, ours), jobs)
	}
	if program, err = j.bench.besideBullMQ(program); err != nil {
		return nil, err
	}
	return j.workerRates(exec.Command("node", program, "bullmq"), jobs)
}

// besideBullMQ returns a copy of a program, in a directory where it can import bullMQPackages.
func (b *bench) besideBullMQ(program string) (string, error) {
	dir := filepath.Join(b.dir, "bullmq")
	copied := filepath.Join(dir, filepath.Base(program))
	if _, err := os.Stat(copied); err == nil {
		return copied, nil
	}
	args := []string{"install", "--prefix", dir, "--no-audit", "--no-fund", "--prefer-offline", "--ignore-scripts"}
	if out, err := exec.Command("npm", append(args, bullMQPackages...)...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("npm install: %w: %s", err, out)
	}
	source, err := os.ReadFile(program)
	if err != nil {
		return "", err
	}
	return copied, os.WriteFile(copied, source, 0o600)
}

// pythonWorker runs the python3 in PATH.
func (j *job) pythonWorker() ([]float64, error) {
	if exec.Command("python3", "-c", "import celery, redis").Run() != nil {
		return nil, fmt.Errorf("python3 with Celery and redis-py is %w", errNotInstalled)
	}
	module, err := moduleDir()
	if err != nil {
		return nil, err
	}
	run := func(worker string, jobs int) ([]float64, error) {
		cmd := exec.Command("python3", "-B", filepath.Join(module, "clients/python/tests/speed.py"), worker)
		cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(module, "clients/python/src"))
		return j.workerRates(cmd, jobs)
	}
	if j.kind == millrace {
		return run("millrace", 50_000)
	}
	var best float64
	for _, pool := range celeryPools {
		rates, err := run(pool, 2500)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(os.Stderr, "Celery's pool %s: %.0f jobs/s\n", pool, rates[0])
		best = max(best, rates[0])
	}
	return []float64{best, best}, nil // Celery has no async handlers
}

// workerRates runs a program with the number of jobs and the server's address, and returns the rates that it prints.
func (j *job) workerRates(cmd *exec.Cmd, jobs int) (rates []float64, _ error) {
	cmd.Args = append(cmd.Args, strconv.Itoa(max(2, j.scaled(jobs))), j.addr)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%v: %w", cmd, err)
	}
	for word := range strings.FieldsSeq(string(out)) {
		rate, err := strconv.ParseFloat(word, 64)
		if err != nil {
			return nil, err
		}
		rates = append(rates, rate)
	}
	if len(rates) == 0 {
		return nil, fmt.Errorf("%v printed no rate", cmd)
	}
	return rates, nil
}
