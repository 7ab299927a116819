//go:build linux

package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

const (
	// replayedEvents is ten minutes of load at 1,000 events per second. Restore time is linear in the number of events, so restoring
	// six hours takes 36 times as long.
	replayedEvents = 600_000
	// promotedEntries is the length of the stream in the case archive/promote, 10 GB in total.
	promotedEntries = 100_000_000
	followedFor     = 40 * time.Second
)

var archiveIn = flag.String("archive-in", "", "directory for the archives, on another device; without it they share the disk of the nodes")

// archiveCases measure the overhead of backup-log, and the time to restore from or fail over to the archive. The archive is a local
// directory.
func archiveCases() (all []*testCase) {
	for _, depth := range []int{1, 16} {
		all = append(all, &testCase{
			name: fmt.Sprint("archive/xadd/", depth), title: fmt.Sprintf("XADD of 100 B with backup-log, 50 connections, depth %d", depth), mode: always,
			peers: []kind{millraceNoArchive}, metrics: []metric{{unit: "entries/s", goal: 0.97}}, fresh: true,
			setup: (*job).archiveOwn, measure: func(j *job) ([]float64, error) {
				rate, err := j.addOrders(4*j.appended(depth), depth) // long enough to write several archive files
				return []float64{rate}, err
			},
		})
	}
	return append(all,
		&testCase{
			name: "archive/cuts", title: "3 nodes, 3 partitions: p99 of XADD at 500/s, with a cut each second", mode: always, fresh: true,
			metrics: []metric{{name: "without backup-log", unit: "ms", lower: true}, {name: "with it", unit: "ms", lower: true}},
			measure: func(j *job) ([]float64, error) { return withPlacedPartitions(j, 3, 3, (*spread).besideCuts) },
		},
		&testCase{
			name: "archive/follow", title: "a standby of a node that gets 20 MB/s", mode: always, rounds: 3, fresh: true,
			metrics: []metric{{name: "furthest behind", unit: "s", lower: true, limit: 10}},
			setup:   (*job).archiveOwn, measure: (*job).followLoad,
		},
		&testCase{
			name: "archive/restore", title: "10 minutes of 1,000 events/s, each added, delivered and acknowledged by itself", mode: never, rounds: 2, fresh: true,
			metrics: []metric{{name: "restore, times 36 for 6 hours", unit: "s", lower: true, limit: 360}, {name: "in the archive", unit: "B/event", lower: true}},
			setup:   (*job).archiveOwn, measure: (*job).restoreEvents,
		},
		&testCase{
			name: "archive/promote", title: "a stream of 10 GB, with maxmemory 1 GB", mode: always, rounds: 1, fresh: true,
			metrics: []metric{
				{name: "the first backup adds", unit: "MB", lower: true}, {name: "a second one, after 1 % more", unit: "MB", lower: true},
				{name: "a standby begins", unit: "s", lower: true}, {name: "from promote --force to the first change", unit: "s", lower: true, limit: 10},
			},
			measure: (*job).promoteLarge,
		},
	)
}

// archiveDir returns the node's archive directory. It is removed together with the data directory.
func (s *server) archiveDir() string {
	return filepath.Join(cmp.Or(*archiveIn, filepath.Dir(s.dir)), filepath.Base(s.dir)+"-archive")
}

func (j *job) archiveOwn() error {
	if j.kind != millrace {
		return nil
	}
	return j.archive()
}

// archive enables log archiving to archiveDir on the node or its cluster, and waits for the first backup.
func (s *server) archive() error {
	if err := os.Mkdir(s.archiveDir(), 0o700); err != nil {
		return err
	}
	if _, err := s.do("CONFIG", "SET", "backup-to", s.archiveDir(), "backup-log", "yes"); err != nil {
		return err
	}
	return s.awaitBackups(1)
}

func (s *server) awaitBackups(n int) error {
	return await(fmt.Sprint(n, " backups"), func() bool {
		made, _ := filepath.Glob(filepath.Join(s.archiveDir(), "*.backup")) // the pattern is valid
		return len(made) >= n
	})
}

func await(what string, holds func() bool) error {
	for began := time.Now(); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Since(began) > 3*readyWithin {
			return fmt.Errorf("waited in vain for %s", what)
		}
	}
	return nil
}

// archivedBytes returns the size of the files in the archive.
func (s *server) archivedBytes() float64 { return directoryBytes(s.archiveDir()) }

// directoryBytes returns the size of the files in a directory tree.
func directoryBytes(dir string) (all float64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error { // a file may be renamed during the walk
		if err == nil {
			if info, err := d.Info(); err == nil {
				all += float64(info.Size())
			}
		}
		return nil
	})
	return all
}

func (j *job) standby(more ...string) (*server, error) {
	return j.bench.start(millrace, always, 0, append(more, "--backup-to", j.archiveDir(), "--backup-log", "yes", "--follow")...)
}

func (s *spread) besideCuts() (values []float64, err error) {
	for _, before := range []func() error{func() error { return nil }, s.archive} {
		if err := before(); err != nil {
			return nil, err
		}
		h, err := s.latencyDuring(s.add, 500, func(*load.Conn) error { time.Sleep(s.scaledDuration(10 * time.Second)); return nil })
		if err != nil {
			return nil, err
		}
		values = append(values, milliseconds(h, 99))
	}
	return values, nil
}

// followLoad measures replication lag: under load, it writes the current time to a key and checks the age of that value on the
// standby.
func (j *job) followLoad() ([]float64, error) {
	const size, rate = 4000, 5000
	now := func() string { return strconv.FormatInt(time.Now().UnixMilli(), 10) }
	standby, err := j.standby()
	if err != nil {
		return nil, err
	}
	defer standby.stop()
	c, err := load.Dial(j.addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var furthest time.Duration
	began := time.Now()
	for tenth := range int(j.scaledDuration(followedFor) / (100 * time.Millisecond)) {
		time.Sleep(time.Until(began.Add(time.Duration(tenth) * 100 * time.Millisecond)))
		err := c.Pipeline(rate/10, rate/10, func(int) []byte {
			return load.Command("XADD", j.key, "MAXLEN", "~", "10000", "*", "f", halfRandom(size))
		})
		_, unset := c.Do("SET", "now", now())
		has, unread := standby.do("GET", "now")
		if err := errors.Join(err, unset, unread); err != nil {
			return nil, err
		}
		ms, _ := strconv.ParseInt(has.Text, 10, 64) // 0 until the first value arrives
		furthest = max(furthest, time.Since(time.UnixMilli(max(ms, began.UnixMilli()))))
	}
	if took := time.Since(began); took > followedFor*11/10 {
		return nil, fmt.Errorf("the load has taken %v, so it was less than 20 MB/s", took)
	}
	return []float64{furthest.Seconds()}, nil
}

func (j *job) restoreEvents() ([]float64, error) {
	c, err := load.Dial(j.addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	n := j.scaled(replayedEvents)
	_, err = c.Do("XGROUP", "CREATE", j.key, "crew", "0", "MKSTREAM")
	for i := 0; i < n && err == nil; i++ {
		id, unadded := c.Do("XADD", j.key, "MAXLEN", "~", "100000", "*", "f", halfRandom(payload.SmallBytes))
		_, unread := c.Do("XREADGROUP", "GROUP", "crew", "ann", "COUNT", "1", "STREAMS", j.key, ">")
		_, err = c.Do("XACK", j.key, "crew", id.Text)
		err = errors.Join(unadded, unread, err)
	}
	if err == nil {
		err = j.bench.command("cluster", "demote", "--addr", j.addr) // flushes everything to the archive
	}
	if err != nil {
		return nil, err
	}
	began := time.Now()
	err = j.bench.command("restore", j.archiveDir(), "--dir", filepath.Join(j.archiveDir(), "restored"))
	took := time.Since(began).Seconds() * replayedEvents / float64(n) * 36
	err = errors.Join(err, os.RemoveAll(filepath.Join(j.archiveDir(), "restored")))
	bytes := j.archivedBytes() / float64(n)
	return []float64{took, bytes}, errors.Join(err, j.bench.command("cluster", "promote", "--addr", j.addr))
}

func (j *job) promoteLarge() (values []float64, err error) {
	n := j.scaled(promotedEntries)
	if err := j.limitMemory(); err != nil {
		return nil, err
	}
	if _, err := j.addOrders(n, 128); err != nil {
		return nil, err
	}
	if err := j.archive(); err != nil {
		return nil, err
	}
	values = append(values, j.archivedBytes()/1e6)
	_, err = j.addOrders(n/100, 128)
	time.Sleep(j.scaledDuration(7 * time.Second)) // wait for these entries to be archived
	before := j.archivedBytes()
	_, failed := j.do("MILLRACE", "BACKUP", "NOW")
	if err := errors.Join(err, failed); err != nil {
		return nil, err
	}
	if err := j.awaitBackups(2); err != nil {
		return nil, err
	}
	has, err := j.do("XLEN", longStream)
	if err != nil {
		return nil, err
	}
	values = append(values, (j.archivedBytes()-before)/1e6)
	began := time.Now()
	standby, err := j.standby("--maxmemory", strconv.Itoa(j.memoryLimit()))
	if err != nil {
		return nil, err
	}
	defer standby.stop()
	if err := await("the standby", func() bool { return j.at(standby).expectInt(int(has.Int), "XLEN", longStream) == nil }); err != nil {
		return nil, err
	}
	values = append(values, time.Since(began).Seconds())
	j.kill()
	began = time.Now()
	err = j.bench.command("cluster", "promote", "--force", "--addr", standby.addr)
	_, failed = standby.do("XADD", longStream, "*", "f", "v")
	values = append(values, time.Since(began).Seconds())
	standby.kill()
	return values, errors.Join(err, failed, j.run()) // restart the killed node: its sync counters are checked after the round
}
