package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/storage/vfs"
)

// The leader sends an entry while it syncs it. If that sync never completes, the followers commit the
// entry without it, and the old leader must be able to rejoin.
func TestLeaderLosesAnEntryThatItHasSent(t *testing.T) {
	for name, lose := range map[string]func(*member){
		"power loss": func(m *member) { m.kill((*vfs.Mem).CrashKeepNothing) },
		"failed sync": func(m *member) {
			m.process.doomed.Store(true)
			m.process.failNextSync.Store(true)
			m.diskDelay.Store(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(w *world) { w.parts = 1 }, func(w *world) []func() error {
				return []func() error{sleep(5 * time.Second), w.expect(0, "INCR n", "1"), func() error {
					leader := w.members[w.leader()]
					leader.diskDelay.Store(int64(hang))
					result := make(chan error, 1)
					go func() {
						_, err := w.ask(leader.i, "INCR", "n")
						result <- err
					}()
					time.Sleep(50 * time.Millisecond)
					if len(result) > 0 {
						return errors.New("the leader replied before its sync")
					}
					lose(leader)
					if err := <-result; err != nil && strings.HasPrefix(err.Error(), "MISCONF") {
						return fmt.Errorf("a write that took effect was reported as rejected: %w", err)
					}
					return nil
				}, sleep(10 * time.Second), w.heal, w.expect(0, "INCR n", "3"), w.expect(1, "INCR n", "4"), w.expect(2, "INCR n", "5")}
			})
		})
	}
}
