package sim

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/suite"
)

// A follower with a full disk has fallen so far behind that the leader has deleted the log that it
// needs. It gets a snapshot. That must free enough of its own log for it to go on, although its
// disk gets no further space, and although the oldest segments hold the last entries of other
// groups.
func TestSnapshotGivesAFullDiskRoom(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation under faults; see TestSim")
	eachSeed(t, bothShapes, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			w.snapshotBytes, w.segmentBytes = 1<<30, 2<<20 // no node takes a snapshot by itself
			defer w.end()
			if err := w.form(); err != nil {
				return []string{err.Error()}
			}
			if err := w.fillAndServe(); err != nil {
				return []string{err.Error()}
			}
			return nil
		})
	})
}

func (w *world) fillAndServe() error {
	const (
		full     = nodes - 1
		size     = 8 << 20 // bytes of log before the disk is full, and after it
		snapshot = 512 << 10
	)
	m := w.members[full]
	if err := w.write(size); err != nil {
		return err
	}
	m.disk.SetLimit(1)
	if err := w.write(size); err != nil {
		return err
	}
	for i := range full { // the other nodes take snapshots, and delete their logs
		if _, err := w.ask(i, "CONFIG", "SET", "snapshot-log-bytes", "1mb"); err != nil {
			return err
		}
	}
	time.Sleep(10 * time.Second)
	if _, err := w.ask(full, "SET", "written", "there is no room"); err == nil {
		return errors.New("a node without room accepted a change")
	}
	m.disk.SetLimit(m.disk.Used() + snapshot)
	return w.until(time.Minute, func() error {
		_, err := w.ask(full, "SET", "written", "by a node that has made room")
		return err
	})
}

// write writes that many bytes to one key, through the first node.
func (w *world) write(bytes int) error {
	value := strings.Repeat("v", 64<<10)
	for i := 0; i < bytes; i += len(value) {
		err := w.until(time.Minute, func() error {
			_, err := w.ask(0, "SET", "written", value)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
