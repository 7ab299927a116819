package sim

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
)

const bulkEntryBytes = 8 << 10

// bulkValue returns the incompressible value of the nth entry.
func bulkValue(n int) string {
	rng, b := rand.NewPCG(uint64(n), 1), make([]byte, 0, bulkEntryBytes)
	for len(b) < bulkEntryBytes {
		b = binary.LittleEndian.AppendUint64(b, rng.Uint64())
	}
	return string(b)
}

// addsBulk returns a step that adds entries to the topic c, through all nodes.
func (w *world) addsBulk(entries int) func() error {
	return func() error {
		for n := range entries {
			if _, err := w.ask(n%w.nodes, "XADD", "c", "*", "k", strconv.Itoa(n), "v", bulkValue(n)); err != nil {
				return fmt.Errorf("entry %d of %d: %w", n, entries, err)
			}
			time.Sleep(10 * time.Millisecond)
		}
		return nil
	}
}

// readsBulk returns a step that pages through the topic with one cursor, and compares each entry.
func (w *world) readsBulk(entries int) func() error {
	return func() error {
		for n, cursor := 0, "-"; n < entries; {
			reply, err := w.ask(w.rng.IntN(w.nodes), "XRANGE", "c", cursor, "+", "COUNT", "200")
			page, _ := reply.([]any)
			if len(page) == 0 {
				return fmt.Errorf("the topic ends after %d of %d entries: %v", n, entries, err)
			}
			for _, e := range page {
				id, fields := e.([]any)[0], e.([]any)[1].([]any)
				if fields[3] != bulkValue(n) {
					return fmt.Errorf("entry %v with the key %v differs from entry %d", id, fields[1], n)
				}
				n, cursor = n+1, fmt.Sprint("(", id)
			}
		}
		return w.expect(0, "XLEN c", strconv.Itoa(entries))()
	}
}

func (w *world) limitDisks(bytes int64) {
	for _, m := range w.members {
		m.disk.SetLimit(bytes)
	}
}

// Six nodes store three replicas of a topic that fits on none of their disks.
func TestTopicIsLargerThanAnyDisk(t *testing.T) {
	suite.Heavy(t, suite.Trials, "writes and reads hundreds of megabytes")
	const disk, entries = 96 << 20, 120 << 20 / bulkEntryBytes
	inCluster(t, func(w *world) {
		w.grow(6)
		w.parts = 8
		w.tune = func(c *config.Config) { c.StreamMemory = "4mb" }
		w.limitDisks(disk)
	}, func(w *world) []func() error {
		report := func() error {
			for i, m := range w.members {
				t.Logf("node %d uses %d of %d MiB; the topic has %d MiB", i, m.disk.Used()>>20, disk>>20, entries*bulkEntryBytes>>20)
			}
			return nil
		}
		restart := func() error {
			w.end()
			err := w.heal()
			w.limitDisks(disk)
			return err
		}
		return []func() error{
			func() error { return w.placed(10*time.Minute, w.parts, "") }, sleep(2 * time.Minute),
			w.expect(0, "XQ.TOPIC c SHARDS 16 KEY k", "OK"), w.addsBulk(entries), report, restart, sleep(30 * time.Second), w.readsBulk(entries),
		}
	})
}

// Reads of all shards must not count as cross-slot use, which would prevent the splits.
func TestAutomaticSplitsDivideATopic(t *testing.T) {
	suite.Heavy(t, suite.Trials, "simulates the ten minutes before the first automatic split")
	const entries = 16 << 20 / bulkEntryBytes
	inCluster(t, func(w *world) {
		w.grow(4)
		w.parts = 1
		w.tune = func(c *config.Config) { c.AutoPartitions, c.StreamMemory = true, "4mb" }
		w.limitDisks(96 << 20)
	}, func(w *world) []func() error {
		divided := func() error {
			time.Sleep(10 * time.Second)
			for _, step := range []func() error{w.expect(1, "XLEN c", strconv.Itoa(entries)), w.expect(2, "XREAD STREAMS c $", "<nil>")} {
				if err := step(); err != nil {
					t.Error(err)
				}
			}
			if _, err := w.readIDs(3, "XREADGROUP GROUP g ann COUNT 2 STREAMS c >"); err != nil {
				t.Error(err)
			}
			return w.spreadsShards(3)
		}
		return []func() error{
			w.expect(0, "XQ.TOPIC c SHARDS 16 KEY k", "OK"), w.expect(0, "XGROUP CREATE c g 0", "OK"), w.addsBulk(entries),
			func() error { return w.until(30*time.Minute, divided) }, w.readsBulk(entries),
		}
	})
}

// spreadsShards checks that the shards of the topic are in at least the given number of partitions, and that none is moving.
func (w *world) spreadsShards(least int) error {
	const partitionAt = 7
	reply, err := w.ask(0, "XQ.SHARDS", "c")
	if err != nil {
		return err
	}
	shards := map[any]int{}
	for _, shard := range reply.([]any) {
		shards[shard.([]any)[partitionAt]]++
	}
	if len(shards) < least {
		return fmt.Errorf("shards by partition: %v", shards)
	}
	w.t.Log("shards by partition:", shards)
	return w.with(0, workload.CheckIdle)
}
