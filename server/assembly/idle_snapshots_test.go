package assembly

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// startForIdleSnapshots starts nodes in a bubble, with log sizes of 1/128 of the defaults.
func startForIdleSnapshots(t *testing.T, size int) *clockCluster {
	c := newClockCluster(t, size)
	c.configure = func(s *config.Config) {
		servertest.ByHand(s)
		s.SnapshotLogBytes, s.LogSegmentBytes = 2<<20, 512<<10
	}
	c.start()
	return c
}

func (n *clockNode) snapshotCount() int { return int(n.partitions.Snapshotter.Stats().Count) }

func TestIdleNodeFreesTheSpaceOfDeletedData(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it checks sizes, with one client at a time")
	for _, size := range []int{1, 3} {
		for _, deletion := range []string{"DEL s", "XTRIM s MAXLEN 10"} {
			t.Run(fmt.Sprint(size, " ", deletion), func(t *testing.T) {
				servertest.InVirtualTime(t, func(t *testing.T) {
					c := startForIdleSnapshots(t, size)
					first := c.nodes[0]
					servertest.AddEntries(t, first.Client, "s", 1, 2400)
					time.Sleep(3 * time.Second)
					first.Must(t, deletion)
					servertest.AddEntries(t, first.Client, "s", 2401, 2405)
					digest := first.Must(t, "DEBUG DIGEST")
					time.Sleep(time.Minute)
					for i, n := range c.nodes {
						if used := n.fs.Used(); used > 200<<20/128 {
							t.Errorf("node %d uses %d bytes", i, used)
						}
					}
					count := first.snapshotCount()
					time.Sleep(time.Minute)
					if got := first.snapshotCount(); got != count {
						t.Errorf("snapshots continue: %d, then %d", count, got)
					}
					c.crash()
					c.start()
					if got := first.Must(t, "DEBUG DIGEST"); got != digest {
						t.Errorf("after a power loss, the digest is %v, want %v", got, digest)
					}
				})
			})
		}
	}
}

func TestDrainedQueueDoesNotRewriteOtherKeys(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		n := startForIdleSnapshots(t, 1).nodes[0]
		for i := range 16 {
			n.Must(t, fmt.Sprintf("SET k%d %s", i, strings.Repeat("v", 100_000)))
		}
		n.Must(t, "SAVE")
		n.Must(t, "SAVE")
		count := n.snapshotCount()
		for range 4 {
			servertest.AddEntries(t, n.Client, "s", 1, 200)
			n.Must(t, "DEBUG PACK")
			n.Must(t, "DEL s")
			time.Sleep(time.Minute)
		}
		if got := n.snapshotCount(); got != count {
			t.Errorf("%d snapshots before, and %d after", count, got)
		}
	})
}
