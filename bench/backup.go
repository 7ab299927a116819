//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

const (
	// backedUp is the number of entries in the throughput cases, 500 MB in total.
	backedUp = 5_000_000
	// backedUpBeside is the number of entries in the cases that measure XADD latency during backups. Each backup takes a few seconds.
	backedUpBeside = 1_000_000
	// besideFor is the minimum time for which backups run back to back.
	besideFor = 3 * time.Second
)

// backupCases measure backup throughput, and the impact of backups on client latency.
func backupCases() []*testCase {
	return []*testCase{
		{
			name: "backup/speed", title: "backup of 5M entries of 100 B, MB of entries per second", mode: always, rounds: 3,
			metrics: []metric{{name: "millrace backup", unit: "MB/s", minimum: 50}, {name: "millrace check", unit: "MB/s", minimum: 400}, {name: "millrace restore", unit: "MB/s", minimum: 200}},
			setup:   func(j *job) error { return j.fillLongStream(backedUp) },
			measure: (*job).backupSpeed,
		},
		{
			name: "backup/beside", title: "XADD at 2,000/s while backups of 1M entries are taken one after the other", mode: always, rounds: 3,
			metrics: besideBackups(),
			setup:   func(j *job) error { return j.fillLongStream(backedUpBeside) },
			measure: func(j *job) ([]float64, error) { return j.slowdownByBackups(j.server) },
		},
	}
}

// backupCasesOfClusters returns the backup and restart cases for three nodes, each of which stores all entries.
func backupCasesOfClusters() []*testCase {
	return []*testCase{
		clusterCase(testCase{
			name: "backup/cluster", title: "3 nodes: XADD at 2,000/s through the leader's node while another node takes backups of 1M entries one after the other", rounds: 3,
			metrics: besideBackups(),
			setup:   func(j *job) error { return j.fillLongStream(backedUpBeside) },
			measure: func(j *job) ([]float64, error) {
				from, err := j.follower()
				if err != nil {
					return nil, err
				}
				return j.throughLeader(func(at *job) ([]float64, error) { return at.slowdownByBackups(from) })
			},
		}),
		clusterCase(testCase{
			name: "backup/restart", title: "3 nodes with 5M entries: from the start of a node after kill -9 until it answers PING and XLEN, under load through the others", rounds: 3,
			metrics: []metric{{unit: "s", lower: true, limit: 2}},
			setup:   func(j *job) error { return j.fillLongStream(backedUp) },
			measure: (*job).restartUnderLoad,
		}),
	}
}

func besideBackups() []metric {
	return []metric{
		{name: "by schedule, p99 beside / p99 quiet", unit: "x", lower: true, limit: 2},
		{name: "by millrace backup, p99 beside / p99 quiet", unit: "x", lower: true, limit: 2},
	}
}

// fillLongStream grows the stream with the key longStream to the given number of entries.
func (j *job) fillLongStream(entries int) error {
	has, err := j.do("XLEN", longStream)
	if err != nil {
		return err
	}
	err = j.fillUp(longStream, int(has.Int), j.scaled(entries), func() string { return halfRandom(payload.SmallBytes) })
	if err != nil {
		return err
	}
	return j.onEach((*job).awaitSnapshot) // filling the stream may have triggered a snapshot
}

// halfRandom returns a value that compresses to about half its size.
func halfRandom(size int) string {
	b := make([]byte, 0, size+13)
	for len(b) < size/2 {
		b = strconv.AppendUint(b, rand.Uint64()|1<<63, 36) // 13 characters
	}
	return string(b) + strings.Repeat("x", size-len(b))
}

// backupSpeed makes a backup, checks it and restores it.
func (j *job) backupSpeed() ([]float64, error) {
	dir, err := os.MkdirTemp(j.bench.dir, "backup-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "file")
	var speeds []float64
	for _, args := range [][]string{
		{"backup", "--addr", j.addr, "--to", file}, {"check", file}, {"restore", file, "--dir", filepath.Join(dir, "new")},
	} {
		began := time.Now()
		if err := j.bench.command(args...); err != nil {
			return nil, err
		}
		megabytes := float64(j.scaled(backedUp)) * float64(payload.SmallBytes) / 1e6
		speeds = append(speeds, megabytes/time.Since(began).Seconds())
	}
	return speeds, nil
}

// command runs a subcommand of the Millrace binary.
func (b *bench) command(args ...string) error {
	if out, err := exec.Command(b.millrace, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("millrace %s: %w: %s", args[0], err, out)
	}
	return nil
}

// slowdownByBackups returns the XADD slowdown while a node takes backups: first scheduled ones, then with "millrace backup".
func (j *job) slowdownByBackups(from *server) ([]float64, error) {
	dir, err := os.MkdirTemp(j.bench.dir, "backup-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	scheduled, err := j.slowdown(func(*load.Conn) error { return j.at(from).backUpItself(dir) })
	if err != nil {
		return nil, err
	}
	byHand, err := j.slowdown(func(*load.Conn) error {
		for i, began := 0, time.Now(); i == 0 || time.Since(began) < j.scaledDuration(besideFor); i++ {
			if err := j.bench.command("backup", "--addr", from.addr, "--to", filepath.Join(dir, strconv.Itoa(i))); err != nil {
				return err
			}
		}
		return nil
	})
	return append(scheduled, byHand...), err
}

// backUpItself makes the node write a backup to dir, as a scheduled backup would.
func (j *job) backUpItself(dir string) error {
	if _, err := j.do("CONFIG", "SET", "backup-to", dir); err != nil {
		return err
	}
	// If this node is responsible for the next backup, CONFIG SET has already started one.
	if _, err := j.do("MILLRACE", "BACKUP", "NOW"); err != nil && !strings.Contains(err.Error(), "already") {
		return err
	}
	for {
		r, err := j.do("INFO", "persistence")
		switch {
		case err != nil:
			return err
		case strings.Contains(r.Text, "backup_last_status:err"):
			return errors.New("the node has failed to make a backup")
		case strings.Contains(r.Text, "backup_last_file:millrace-") && strings.Contains(r.Text, "backup_in_progress:0"):
			_, err := j.do("CONFIG", "SET", "backup-to", "")
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// restartUnderLoad kills and restarts a follower while clients append through the other nodes.
func (j *job) restartUnderLoad() ([]float64, error) {
	if err := j.awaitStable(); err != nil {
		return nil, err
	}
	node, err := j.follower()
	if err != nil {
		return nil, err
	}
	w, err := j.writeWithout(node)
	if err != nil {
		return nil, err
	}
	node.kill()
	began := time.Now()
	err = node.run()
	for err == nil && j.at(node).expectInt(j.scaled(backedUp), "XLEN", longStream) != nil {
		if time.Since(began) > readyWithin {
			err = fmt.Errorf("no answer to XLEN after %v", readyWithin)
		}
	}
	took := time.Since(began).Seconds()
	if err := errors.Join(err, w.end(), j.awaitStable()); err != nil {
		return nil, err
	}
	return []float64{took}, j.expectOnEach(int(w.acknowledged.Load()), "XLEN", j.key)
}

// follower returns a node that is not the leader.
func (j *job) follower() (*server, error) {
	leader, err := j.leader()
	if err != nil {
		return nil, err
	}
	return j.members[slices.IndexFunc(j.members, func(s *server) bool { return s != leader })], nil
}
