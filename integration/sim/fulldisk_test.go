package sim

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// A follower with a full disk lags so far that the leader has truncated the log that it needs, so it receives a snapshot. The snapshot
// must free enough of the follower's log for it to continue, even though its disk gains no other space and the oldest segments hold
// the last entries of other groups.
func TestSnapshotFreesSpaceOnAFullDisk(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation under faults; see TestSim")
	eachSeed(t, bothShapes, func(t *testing.T, seed uint64) {
		simulateWith(t, seed, func(w *world) []string {
			w.snapshotBytes, w.segmentBytes = 1<<30, 2<<20 // disables automatic snapshots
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
		size     = 8 << 20 // log bytes written before the disk is full, and again afterwards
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
	for i := range full { // make the other nodes take snapshots and truncate their logs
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

// write writes the given number of bytes to one key, through the first node.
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
