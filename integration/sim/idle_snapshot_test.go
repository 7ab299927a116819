package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

func TestRolesSwitchDuringAnIdleSnapshot(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further simulation; see TestSim")
	eachKind(t, func(w *world) []string {
		w.snapshotBytes, w.jumps = 4<<20, false
		w.archives(nil)
		s := w.standby("s", 0)
		defer w.end()
		defer s.end()
		leaveGarbage := func() error {
			return errors.Join(w.set("large", strings.Repeat("v", 1<<20)), w.expect(0, "SAVE", "OK")(), w.set("large", "small"))
		}
		awaitSnapshot := func() error {
			for _, m := range w.members {
				m.diskDelay.Store(int64(50 * time.Millisecond))
			}
			return w.until(time.Minute, func() error {
				if info, err := w.ask(0, "INFO", "persistence"); !strings.Contains(fmt.Sprint(info), "rdb_bgsave_in_progress:1") {
					return errors.Join(err, errors.New("no snapshot is running"))
				}
				return nil
			})
		}
		check := func() error {
			if w.trace.contains("code=snapshot-failed") {
				return errors.New("a snapshot failed")
			}
			return errors.Join(s.has("large", "small"), w.has("large", "small"), w.has("first", "1"))
		}
		return steps(w.form, w.backedUp, s.form, leaveGarbage, sleep(15*time.Second), awaitSnapshot,
			func() error { return w.switchOverTo(s) }, sleep(time.Minute), check,
			func() error { return errors.Join(w.unplug(w.rng.Perm(w.nodes)...), w.heal()) }, sleep(10*time.Second), check)
	})
}
