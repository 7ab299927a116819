//go:build linux

package main

import (
	"bufio"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// importCases measure millrace import from a running Redis on the same machine.
func importCases() []*testCase {
	stop := metric{name: "clients can't write", unit: "s", lower: true, limit: 1}
	return []*testCase{{
		name: "move/stream", title: "from a Redis with one stream of 10M entries of 100 B", mode: always, fresh: true, rounds: 3,
		metrics: []metric{{name: "copied", unit: "entries/s", minimum: 500_000}, stop},
		measure: func(j *job) ([]float64, error) {
			n := j.scaled(10_000_000)
			return j.importRedis(n, func(old *job) error { return old.fill(j.key, n) }, nil)
		},
	}, {
		name: "move/keys", title: "from a Redis with 1M strings of 100 B, a tenth of them with a deadline", mode: always, fresh: true, rounds: 3,
		metrics: []metric{{name: "copied", unit: "keys/s"}, stop},
		measure: func(j *job) ([]float64, error) {
			n := j.scaled(1_000_000)
			return j.importRedis(n, func(old *job) error {
				return errors.Join(old.fillBy("SET # VALUE", n), old.fillBy("EXPIRE # 3600", n/10))
			}, nil)
		},
	}, {
		name: "move/follow", title: "following a Redis that takes 2M XADDs as fast as it can, until the node has the last one", mode: always, fresh: true, rounds: 3,
		metrics: []metric{{name: "followed", unit: "writes/s", minimum: 50_000}, stop},
		measure: func(j *job) ([]float64, error) {
			n := j.scaled(2_000_000)
			return j.importRedis(n, nil, func(old *job) error { return old.fillBy("XADD KEY * f VALUE", n) })
		},
	}}
}

// importRedis starts a Redis and imports it. The n items are written to the Redis either by the function before, ahead of the import,
// or by the function after, once the node is in sync. It returns the items imported per second, and how long the Redis rejected writes
// during the cutover.
func (j *job) importRedis(n int, before, after func(old *job) error) ([]float64, error) {
	if j.bench.redis == "" {
		return nil, fmt.Errorf("redis-server is %w", errNotInstalled)
	}
	old, err := j.bench.start(redis, never, 1, "--repl-diskless-sync-delay", "0")
	if err != nil {
		return nil, err
	}
	defer old.stop()
	if before != nil {
		if err := before(j.at(old)); err != nil {
			return nil, err
		}
	}
	cmd := exec.Command(j.bench.millrace, "import", "--from", "redis://"+old.addr, "--addr", j.addr)
	var out strings.Builder
	cmd.Stdout = &out
	enter, _ := cmd.StdinPipe() // these two calls fail only after Start
	messages, _ := cmd.StderrPipe()
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	lines := bufio.NewScanner(messages)
	for lines.Scan() && !strings.Contains(lines.Text(), "Press Enter") {
	}
	if after != nil {
		began, err = time.Now(), after(j.at(old))
	}
	fmt.Fprintln(enter)
	for lines.Scan() {
		out.WriteString(lines.Text() + "\n")
	}
	if err := errors.Join(err, cmd.Wait()); err != nil {
		return nil, fmt.Errorf("millrace import: %w: %s", err, &out)
	}
	var stopped float64
	_, took, _ := strings.Cut(out.String(), "The cutover took ")
	_, err = fmt.Sscan(took, &stopped)
	return []float64{float64(n) / time.Since(began).Seconds(), stopped}, err
}
