package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

// The other nodes answer the first one, but cannot join until their disks respond.
func TestNewClusterWaitsForAMajorityOfItsList(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		t, first := w.t, w.members[0]
		w.parts, w.compareEvery = 2, time.Minute
		w.tune = func(c *config.Config) { c.Join = "n0:7000,n1:7000,n2:7000,n1:7000,n0:7000" }
		defer w.end()
		for _, m := range w.members[1:] {
			m.diskDelay.Store(int64(hang))
			m.start()
		}
		expectWaiting := func() {
			first.start()
			time.Sleep(4 * time.Second)
			if syncx.Closed(first.process.Ready) {
				t.Error("the only voter is ready")
			}
			for _, command := range []string{"SET k v", "ACL SETUSER ann"} {
				if reply, err := w.ask(0, strings.Fields(command)...); err == nil {
					t.Errorf("the only voter replied %v to %s", reply, command)
				}
			}
		}
		expectWaiting()
		first.kill((*vfs.Mem).KillProcess)
		expectWaiting()
		first.stop()

		first.start()
		w.members[1].diskDelay.Store(0)
		must.OK(t, first.ready())
		must.OK(t, w.writeEverywhere(0))
		must.OK(t, w.heal())
		return nil
	})
}
