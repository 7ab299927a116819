package assembly

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// spaceReportDelay is how long nodes in a bubble need to measure their disks and exchange the results.
const spaceReportDelay = 4 * time.Second

// startOnSmallDisks starts a standalone node or a cluster in a bubble.
func startOnSmallDisks(t *testing.T, network *meshtest.Network, settings ...func(*config.Config)) (nodes []*process, disks []*vfs.Mem) {
	for _, change := range settings {
		mem := newDisk()
		// The reserves depend on the size of the disk, which must therefore exceed the node's files.
		other, err := mem.OpenFile("/other", os.O_RDWR|os.O_CREATE, 0o600)
		must.OK(t, err)
		must.OK(t, errors.Join(other.Truncate(16<<20), other.Close()))
		mem.SetLimit(64 << 20)
		disks = append(disks, mem)
		nodes = append(nodes, launchOn(t.Context(), t, network, mem, change, servertest.InPartitions(1)))
	}
	for _, p := range nodes {
		p.awaitReady(t)
		waittest.Until(t, "all are voters", func() bool { return len(nodes) == 1 || p.votersEverywhere(len(nodes)) })
	}
	return nodes, disks
}

func TestRewritesFitOnAQuorumOfDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, disks := startOnSmallDisks(t, meshtest.New(), founding(t, 3)...)
		forLog := nodes[0].disk.LogMargin(nodes[0].disk.Space()) / 4
		leaveFree := func(node int, bytes int64) (copySpace int64) {
			disks[node].SetLimit(disks[node].Used() + forLog + bytes)
			time.Sleep(spaceReportDelay)
			if !nodes[node].disk.Low() {
				t.Fatalf("node %d is not low on space with %d free bytes", node, bytes)
			}
			return nodes[node].disk.CopySpace()
		}
		rewrite := func() int64 { return nodes[0].partitions.CopySpace().Rewrite }

		least := leaveFree(1, 0)
		withMinority := rewrite()
		if withMinority <= least {
			t.Errorf("a full minority limits rewrites to %d bytes", withMinority)
		}
		for _, free := range []int64{400 << 10, 300 << 10} {
			fits := leaveFree(2, free)
			if fits <= least || fits >= min(free, withMinority) {
				t.Fatalf("%d of %d free bytes are for copies, want between %d and %d", fits, free, least, withMinority)
			}
			if got := rewrite(); got != fits {
				t.Errorf("a node may rewrite %d bytes, but a quorum can store %d", got, fits)
			}
		}
	})
}

func TestOnlyClusterMembersReserveSpaceForRecentWrites(t *testing.T) {
	const burst = 1 << 20
	for name, member := range map[string]bool{"standalone": false, "member": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network, settings := meshtest.New(), func(*config.Config) {}
				if member {
					settings = founding(t, 1)[0]
				}
				nodes, disks := startOnSmallDisks(t, network, settings)
				conn, err := network.Dial("client:1")(t.Context(), nodes[0].addr)
				must.OK(t, err)
				defer conn.Close()
				c := servertest.NewClient(conn)
				time.Sleep(spaceReportDelay)
				for range 16 {
					c.Must(t, "SET k "+strings.Repeat("v", burst/16))
				}
				synctest.Wait()
				// This is enough for snapshots and the log, but not also for another burst.
				disks[0].SetLimit(disks[0].Used() + nodes[0].disk.LogMargin(nodes[0].disk.Space()) + burst*3/4)
				time.Sleep(time.Second) // until the next measurement
				synctest.Wait()
				if low := nodes[0].disk.Low(); low != member {
					t.Errorf("after a burst, low on space is %t", low)
				}
				time.Sleep(spaceReportDelay)
				c.Must(t, "SET k idle")
			})
		})
	}
}

func TestFullDiskAdvisesARetryAfterADeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.New()
		nodes, disks := startOnSmallDisks(t, network, func(*config.Config) {})
		conn, err := network.Dial("client:1")(t.Context(), nodes[0].addr)
		must.OK(t, err)
		defer conn.Close()
		c := servertest.NewClient(conn)
		for range 16 {
			c.Must(t, "XADD big * f "+strings.Repeat("v", 64<<10))
		}
		synctest.Wait()
		disks[0].SetLimit(disks[0].Used() + nodes[0].disk.LogMargin(nodes[0].disk.Space()))
		time.Sleep(spaceReportDelay)
		if got := fmt.Sprint(c.Do(t, "XADD s * f v")); !strings.Contains(got, "): trim streams") {
			t.Errorf("before the deletion: %s", got)
		}
		c.Must(t, "DEL big")
		if got := fmt.Sprint(c.Do(t, "XADD s * f v")); !strings.Contains(got, "retry shortly") || strings.Contains(got, "consumer groups") {
			t.Errorf("after the deletion: %s", got)
		}
	})
}

func TestFullDiskReportsTheAmountToFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, disks := startOnSmallDisks(t, meshtest.New(), func(*config.Config) {})
		for _, free := range []int64{1 << 20, 0} {
			limit := disks[0].Used() + free
			disks[0].SetLimit(limit)
			time.Sleep(spaceReportDelay)
			status := nodes[0].collector.Health.Writes().String()
			_, amount, _ := strings.Cut(status, "Space to free: ")
			var megabytes float64
			if _, err := fmt.Sscanf(amount, "%f MB.", &megabytes); err != nil {
				t.Fatalf("%v: %s", err, status)
			}
			disks[0].SetLimit(limit + int64(megabytes*1e6))
			time.Sleep(spaceReportDelay)
			if after := nodes[0].collector.Health.Writes(); after.Refused() {
				t.Errorf("after freeing %s: %v", amount, after)
			}
		}
	})
}
