package nodetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// ThreeNodes starts a cluster of three nodes, and waits until all are voters. It returns the nodes and their disks.
func ThreeNodes(t *testing.T, settings ...func(*config.Config)) (nodes []*Node, disks []*vfs.Mem) {
	t.Helper()
	return ThreeNodesOn(t, assembly.Outside{}, settings...)
}

// ThreeNodesOn is like ThreeNodes in another environment. Each node gets its own disk.
func ThreeNodesOn(t *testing.T, o assembly.Outside, settings ...func(*config.Config)) (nodes []*Node, disks []*vfs.Mem) {
	t.Helper()
	first := ports.Reserve(t)
	for i := range 3 {
		disks = append(disks, vfs.NewMem())
		member := func(c *config.Config) {
			if i == 0 {
				c.ClusterAddr = first
			} else {
				c.Join = first
			}
		}
		o.FS = disks[i]
		nodes = append(nodes, StartOn(t, o, append(settings, servertest.Clustered, member)...))
	}
	for _, n := range nodes {
		c := Dial(t, n)
		waittest.Until(t, "all are voters", func() bool {
			return strings.Count(fmt.Sprint(c.Do(t, "MILLRACE NODES")), " voter 1 ") == len(nodes)
		})
		c.Close()
	}
	return nodes, disks
}

// UpgradedFrom starts a cluster of one node on the directory of a version with an older feature level.
func UpgradedFrom(t *testing.T, level uint32) *Node {
	disk, three := vfs.NewMem(), servertest.InPartitions(3)
	older := StartOn(t, assembly.Outside{FS: disk, Table: commandstest.TableAt(level)}, three)
	Dial(t, older).Must(t, "XADD a * f v")
	must.OK(t, older.Stop(t))
	return Start(t, disk, servertest.Clustered, three)
}

// Packed returns the disk of a node that has stopped after servertest.Pack.
func Packed(t *testing.T) *vfs.Mem {
	disk := vfs.NewMem()
	n := Start(t, disk, servertest.ByHand)
	servertest.Pack(t, Dial(t, n))
	must.OK(t, n.Stop(t))
	return disk
}
