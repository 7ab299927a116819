package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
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

// startListed starts five nodes that share a list. Those from index late on answer the first one, but cannot join yet.
func (w *world) startListed(late int) {
	w.grow(5)
	w.parts, w.compareEvery = 4, time.Minute
	w.tune = func(c *config.Config) { c.Join, c.StreamNodeMaxEntries = "n0:7000,n1:7000,n2:7000,n3:7000,n4:7000", 7 }
	for i, m := range w.members {
		if i >= late {
			m.diskDelay.Store(int64(hang))
		}
		m.start()
	}
}

// haveVoters returns an error unless the partitions with slots have from least to most voters.
func (w *world) haveVoters(least, most int) error {
	r, err := w.overview(0)
	for _, p := range r.Leaders {
		if n := len(p.Voters); p.Slots != "" && (n < least || n > most) {
			return fmt.Errorf("partition %d has %d voters", p.Partition, n)
		}
	}
	return err
}

func TestNewClusterStartsInItsFinalShape(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		defer w.end()
		w.startListed(5)
		must.OK(w.t, w.members[0].ready())
		must.OK(w.t, w.writeEverywhere(0))
		must.OK(w.t, w.until(20*time.Second, func() error { return w.haveVoters(3, 3) }))
		for partition := 1; partition < w.parts; partition++ {
			if n := len(w.trace.matches(fmt.Sprintf(`partition=%d step=promote`, partition))); n < 2 || n > 3 {
				w.t.Errorf("partition %d has promoted %d nodes", partition, n)
			}
		}
		for i := range w.members {
			must.OK(w.t, w.members[i].ready())
			if reply, err := w.ask(i, "CONFIG", "GET", "stream-node-max-entries"); !strings.Contains(fmt.Sprint(reply), "7") {
				w.t.Errorf("node %d has the setting %v (%v), want 7", i, reply, err)
			}
		}
		must.OK(w.t, w.heal())
		return nil
	})
}

func TestNewClusterServesWithoutAListedNode(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		defer w.end()
		w.startListed(4)
		must.OK(w.t, w.members[0].ready())
		must.OK(w.t, w.writeEverywhere(0))
		must.OK(w.t, w.until(20*time.Second, func() error { return w.haveVoters(4, 4) }))
		must.OK(w.t, w.heal())
		must.OK(w.t, w.until(3*time.Minute, func() error { return w.haveVoters(3, 3) }))
		return nil
	})
}

func TestNewClusterIsPlacedAfterItsFirstNodeCrashes(t *testing.T) {
	for _, after := range []time.Duration{600 * time.Millisecond, 1100 * time.Millisecond, 1500 * time.Millisecond, 2 * time.Second, 3 * time.Second} {
		t.Run(after.String(), func(t *testing.T) {
			suite.Heavy(t, suite.Gate, "a further time")
			suite.Heavy(t, suite.NoRace, "a further time")
			simulateWith(t, 1, func(w *world) []string {
				defer w.end()
				w.startListed(5)
				time.Sleep(after)
				w.members[0].kill((*vfs.Mem).KillProcess)
				time.Sleep(3 * time.Second)
				must.OK(w.t, w.heal())
				must.OK(w.t, w.writeEverywhere(4))
				must.OK(w.t, w.until(3*time.Minute, func() error { return w.haveVoters(3, 3) }))
				return nil
			})
		})
	}
}
