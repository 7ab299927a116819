//go:build linux

package main

import (
	"bytes"
	"fmt"
	"net"
	"os/exec"
	"strconv"
	"strings"
)

// randomEvent is a JSON event of payload.SmallBytes, in which redis-benchmark replaces four numbers.
// Their range is that of the keys if a case sets one with -r.
const randomEvent = `{"id":"__rand_int__","type":"order.paid","by":"__rand_int__","at":"__rand_int__","n":"__rand_int__"}`

// redisBenchmark runs redis-benchmark with n commands and the given client count and pipeline depth. It returns the commands per
// second.
func (j *job) redisBenchmark(n, clients, depth int, args ...string) (float64, error) {
	if j.bench.redisBenchmark == "" {
		return 0, fmt.Errorf("redis-benchmark is %w", errNotInstalled)
	}
	host, port, err := net.SplitHostPort(j.addr)
	if err != nil {
		return 0, err
	}
	line := []string{"-h", host, "-p", port, "-n", strconv.Itoa(n), "-c", strconv.Itoa(clients), "-P", strconv.Itoa(depth), "-r", "2000000000", "--csv"}
	cmd := exec.Command(j.bench.redisBenchmark, append(line, args...)...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return 0, fmt.Errorf("redis-benchmark: %w: %s", err, &stderr)
	}
	if strings.Contains(stderr.String(), "Error") {
		return 0, fmt.Errorf("redis-benchmark: %s", &stderr) // redis-benchmark prints an error reply and continues
	}
	// The first column is the command, whose quotes are not escaped. So the columns are counted from the end.
	const separator = `","`
	header, rows, _ := strings.Cut(stdout.String(), "\n")
	numbers, cells := strings.Count(header, separator), strings.Split(rows, separator)
	if numbers < 2 || len(cells) <= numbers {
		return 0, fmt.Errorf("redis-benchmark printed %q", stdout.String())
	}
	return strconv.ParseFloat(cells[len(cells)-numbers], 64)
}

// expectInt checks that a command replies with the integer want.
func (j *job) expectInt(want int, args ...string) error {
	if j.kind == bare {
		return nil // it stores nothing
	}
	r, err := j.do(args...)
	if err != nil {
		return err
	}
	if r.Int != int64(want) {
		return fmt.Errorf("%s: %s answers %d, not %d", j.kind, strings.Join(args, " "), r.Int, want)
	}
	return nil
}

// expectPending checks the number of pending entries of a group.
func (j *job) expectPending(want int, key, group string) error {
	r, err := j.do("XPENDING", key, group)
	if err != nil {
		return err
	}
	if len(r.Elems) != 4 || r.Elems[0].Int != int64(want) {
		return fmt.Errorf("%s: XPENDING %s %s answers %v, not %d entries", j.kind, key, group, r.Elems, want)
	}
	return nil
}
