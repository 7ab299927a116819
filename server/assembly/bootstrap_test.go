package assembly

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// founding returns the settings of the nodes of a new cluster: each has the same join, which names all of them.
func founding(t *testing.T, nodes int) (settings []func(*config.Config)) {
	addrs := make([]string, nodes)
	for i := range addrs {
		addrs[i] = ports.Reserve(t)
	}
	for _, addr := range addrs {
		settings = append(settings, func(c *config.Config) {
			clustered(nil)(c)
			c.ClusterAddr, c.Join = addr, strings.Join(addrs, ",")
		})
	}
	return settings
}

func inOneCluster(t *testing.T, nodes ...*process) {
	t.Helper()
	for _, n := range nodes {
		if is, want := n.disk.DataDir.Node().ClusterID, nodes[0].disk.DataDir.Node().ClusterID; is != want {
			t.Fatalf("clusters %s and %s", is, want)
		}
	}
	waittest.Until(t, "all vote", func() bool { return nodes[0].votersEverywhere(len(nodes)) })
}

// Nodes with the same settings become one cluster, in whatever order they start. A node that has lost its disk joins it
// again, also the one that has begun it.
func TestNodesWithOneListBecomeOneCluster(t *testing.T) {
	t.Parallel()
	settings := founding(t, 3)
	nodes, disks := make([]*process, 3), []*vfs.Mem{newDisk(), newDisk(), newDisk()}
	for _, i := range []int{2, 0, 1} {
		nodes[i] = launch(t, disks[i], servertest.Config(settings[i]))
	}
	for _, n := range nodes {
		n.awaitReady(t)
	}
	inOneCluster(t, nodes...)
	dial(t, nodes[1]).Must(t, "XADD k * f v")

	lost := nodes[0].disk.DataDir.Node().ID
	nodes[0].stop(t)
	disks[0] = newDisk()
	nodes[0] = launch(t, disks[0], servertest.Config(settings[0])).awaitReady(t)
	if id := nodes[0].disk.DataDir.Node().ID; id == lost {
		t.Errorf("it is node %s again", id)
	}
	if is, want := nodes[0].disk.DataDir.Node().ClusterID, nodes[1].disk.DataDir.Node().ClusterID; is != want {
		t.Fatalf("the first node has begun cluster %s beside %s", is, want)
	}
	dial(t, nodes[1]).Must(t, "MILLRACE REMOVE "+lost)
	inOneCluster(t, nodes...)
	if n := dial(t, nodes[0]).Must(t, "XLEN k"); n != int64(1) {
		t.Errorf("%v entries", n)
	}
	for i := range nodes {
		nodes[i].stop(t)
	}
	for i := range nodes {
		nodes[i] = launch(t, disks[i], servertest.Config(settings[i]))
	}
	for _, n := range nodes {
		n.awaitReady(t)
	}
	inOneCluster(t, nodes...)
}

// A directory of a node on its own can be that of the first node of a cluster, as without join. It does not join a cluster that
// is there already.
func TestFirstNodeHasDataOfItsOwn(t *testing.T) {
	t.Parallel()
	settings, disk := founding(t, 2), newDisk()
	onePartition := func(c *config.Config) { c.Partitions = 1 }
	alone := start(t, disk)
	dial(t, alone).Must(t, "XADD k * f v")
	alone.stop(t)
	copied := disk.KillProcess()

	first, second := launch(t, disk, servertest.Config(settings[0], onePartition)), launch(t, newDisk(), servertest.Config(settings[1]))
	inOneCluster(t, first.awaitReady(t), second.awaitReady(t))
	waittest.Until(t, "the second node has the entry", func() bool { return dial(t, second).Do(t, "XLEN k") == int64(1) })
	first.stop(t)
	again := launch(t, copied, servertest.Config(settings[0], onePartition))
	if err := again.wait(t); err == nil || !strings.Contains(err.Error(), "the data directory belongs to a standalone node") {
		t.Errorf("ended with %v", err)
	}
}

func TestClusterOfOneIsBegunByItsOwnAddress(t *testing.T) {
	t.Parallel()
	inOneCluster(t, start(t, newDisk(), founding(t, 1)[0]))
}
