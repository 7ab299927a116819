package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// workerCases compare the packages in clients on Millrace with the usual library on Redis. Each
// program adds its jobs first, and times a worker from its first handler call to its last.
func workerCases() []*testCase {
	return []*testCase{{
		name: "workers/node", title: "Node.js worker against BullMQ: empty handlers, concurrency 50, fsync always",
		mode: always, peers: []kind{redis}, fresh: true,
		metrics: []metric{{unit: "jobs/s", goal: 3}},
		measure: (*job).nodeWorker,
	}, {
		name: "workers/python", title: "Python worker against Celery: empty handlers, concurrency 50, fsync always",
		mode: always, peers: []kind{redis}, fresh: true,
		metrics: []metric{{name: "plain handler", unit: "jobs/s", goal: 5}, {name: "async handler", unit: "jobs/s", goal: 5}},
		measure: (*job).pythonWorker,
	}}
}

func (j *job) nodeWorker() ([]float64, error) {
	programs, err := j.bench.nodePrograms()
	if err != nil {
		return nil, err
	}
	module, err := moduleDir()
	if err != nil {
		return nil, err
	}
	library := "bullmq"
	if j.kind != redis {
		library = filepath.Join(module, "clients/node/dist/index.js")
		if _, err := os.Stat(library); err != nil {
			return nil, fmt.Errorf("clients/node is %w: run .ci/install", errNotInstalled)
		}
	}
	source, err := os.ReadFile(filepath.Join(module, "clients/node/test/speed.mjs"))
	if err != nil {
		return nil, err
	}
	program := filepath.Join(programs, "speed.mjs") // where it finds BullMQ
	if err := os.WriteFile(program, source, 0o600); err != nil {
		return nil, err
	}
	return j.workerRates(exec.Command("node", program, library), 50_000)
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
	library, jobs := "millrace", 50_000
	if j.kind == redis {
		library, jobs = "celery", 5000
	}
	cmd := exec.Command("python3", "-B", filepath.Join(module, "clients/python/tests/speed.py"), library)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(module, "clients/python/src"))
	return j.workerRates(cmd, jobs)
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
	return rates, nil
}
