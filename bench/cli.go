//go:build linux

package main

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/cmd/millrace/loadtest"
)

// cliCases compare the subcommands with the fastest way to do the same without them.
func cliCases() []*testCase {
	return []*testCase{{
		name: "cli/produce", title: "millrace produce and tail with 1M JSON lines of 100 B", mode: always, fresh: true, rounds: 3,
		metrics: []metric{
			{name: "produce", unit: "entries/s"}, {name: "produce / redis-cli --pipe", unit: "times", minimum: 0.6},
			{name: "memory of produce", unit: "MB", lower: true, limit: 100},
			{name: "tail", unit: "entries/s"}, {name: "tail / go-redis", unit: "times", minimum: 0.7},
		},
		measure: (*job).produceAndTail,
	}, {
		name: "cli/bench", title: "millrace bench with 50 producers at depth 16", mode: always, fresh: true, rounds: 3,
		metrics: []metric{{name: "bench", unit: "entries/s"}, {name: "bench / redis-benchmark", unit: "times", minimum: 0.8}},
		measure: (*job).benchAgainstRedisBenchmark,
	}}
}

func (j *job) produceAndTail() ([]float64, error) {
	n := j.scaled(1_000_000)
	lines, commands, err := j.writeOrders(n)
	if err != nil {
		return nil, err
	}
	defer lines.Close()
	defer commands.Close()
	ctx, c := context.Background(), goredis.NewClient(&goredis.Options{Addr: j.addr})
	defer c.Close()
	pipe, produce := j.redisTool("redis-cli", "--pipe"), j.subcommand("produce", j.key)
	pipe.Stdin, produce.Stdin = commands, lines
	piped, pipeErr := secondsOf(pipe.Run)
	pipeErr = errors.Join(pipeErr, c.Del(ctx, j.key).Err())
	produced, produceErr := secondsOf(produce.Run)
	tailed, tailErr := secondsOf(j.subcommand("tail", j.key, "--all").Run)
	ranged, rangeErr := secondsOf(func() error {
		for from := "-"; ; {
			page, err := c.XRangeN(ctx, j.key, from, "+", 1000).Result()
			if len(page) == 0 {
				return err
			}
			from = "(" + page[len(page)-1].ID
		}
	})
	if err := errors.Join(pipeErr, produceErr, tailErr, rangeErr); err != nil {
		return nil, err
	}
	megabytes := float64(produce.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) * 1024 / 1e6
	return []float64{float64(n) / produced, piped / produced, megabytes, float64(n) / tailed, ranged / tailed}, nil
}

// writeOrders returns two unlinked files with the same entries: as JSON Lines, and as XADD commands.
func (j *job) writeOrders(n int) (lines, commands *os.File, _ error) {
	note := func(i int) string { return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, i)))[:33] }
	write := func(record func(i int) []byte) (*os.File, error) {
		f, err := os.CreateTemp("", "orders")
		if err != nil {
			return nil, err
		}
		w := bufio.NewWriter(io.NewOffsetWriter(f, 0))
		for i := range n {
			_, _ = w.Write(record(i)) // Flush reports the error
		}
		return f, errors.Join(os.Remove(f.Name()), w.Flush(), f.Sync())
	}
	lines, linesErr := write(func(i int) []byte {
		return fmt.Appendf(nil, `{"order":"%07d","type":"order.eu.paid","total":19.90,"note":%q}`+"\n", i, note(i))
	})
	commands, commandsErr := write(func(i int) []byte {
		return load.Command("XADD", j.key, "IDMP", "ABCDEFGHIJKL", strconv.Itoa(i+1), "*",
			"order", fmt.Sprintf("%07d", i), "type", "order.eu.paid", "total", "19.90", "note", note(i))
	})
	return lines, commands, errors.Join(linesErr, commandsErr)
}

func (j *job) benchAgainstRedisBenchmark() ([]float64, error) {
	out, err := j.subcommand("bench", "--producers", "50", "--consumers", "0", "--duration", j.scaledDuration(5*time.Second).String(), "--json").Output()
	var report loadtest.Report
	if err := cmp.Or(err, json.Unmarshal(out, &report)); err != nil {
		return nil, fmt.Errorf("millrace bench: %w", err)
	}
	own := report.Produce
	took, err := secondsOf(j.redisTool("redis-benchmark", "-c", "50", "-P", "16", "-r", "2000000000", "-n", fmt.Sprint(own.Entries), "XADD", j.key, "*", "data", randomEvent).Run)
	return []float64{own.PerSecond, own.PerSecond * took / float64(own.Entries)}, err
}

func (j *job) subcommand(args ...string) *exec.Cmd {
	return exec.Command(j.bench.millrace, append(args, "--addr", j.addr)...)
}

func (j *job) redisTool(name string, args ...string) *exec.Cmd {
	host, port, _ := net.SplitHostPort(j.addr)
	return exec.Command(name, append([]string{"-h", host, "-p", port}, args...)...)
}

func secondsOf(run func() error) (float64, error) {
	began := time.Now()
	err := run()
	return time.Since(began).Seconds(), err
}
