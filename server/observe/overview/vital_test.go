package overview_test

import (
	"testing"

	"github.com/millrace-io/millrace/server/observe/overview"
)

// The four tiles show what can cause an outage, and are highlighted only if it does.
func TestVitals(t *testing.T) {
	type shop = *overview.Report
	const writes, nodes, disk, memory = 0, 1, 2, 3
	freeSpace := func(r shop) {
		for i := range r.Nodes {
			n := &r.Nodes[i]
			n.DiskFree, n.Memory, n.MaxMemory, n.Synced, n.Fsync = 52e9, 6e9, 16e9, 0.0013, "always"
		}
	}
	for _, row := range []struct {
		name  string
		state func(shop)
		cell  int
		is    string
		more  string
		harm  bool
	}{
		{"writes", freeSpace, writes, "available", "p99 write latency 1.3 ms", false},
		{"writes that are not synced", func(r shop) { r.Nodes[1].Fsync = "no" }, writes, "available", "Writes are acknowledged before fsync: a power failure can lose recent writes.", false},
		{"all nodes refuse", func(r shop) { refuse(r, overview.Facts{DiskFull: true}, 0, 1, 2) }, writes, "unavailable", "No client can write: the disk is full", true},
		{"one node refuses", func(r shop) { refuse(r, overview.Facts{DiskFull: true}, 1) }, writes, "degraded", "Clients cannot write on b:1: the disk is full", true},
		{"a pause", func(r shop) { refuse(r, overview.Facts{Paused: "12:01:00"}, 0, 1, 2) }, writes, "unavailable", "No client can write: CLIENT PAUSE is in effect until 12:01:00", false},
		{"a partition without a leader", func(r shop) { r.Leaders[1].Node = "" }, writes, "degraded", "Partition 1 has no leader: commands on its keys are blocked", true},
		{"no node tells", func(r shop) { r.Standalone, r.Nodes = true, r.Nodes[:1]; r.Nodes[0].Writes = overview.Writes{} }, writes, "unknown", "no node has reported yet", false},
		{"all are up", freeSpace, nodes, "3 of 3 up", "tolerates the failure of any one node", false},
		{"one is down", func(r shop) { down(r, 1) }, nodes, "2 of 3 up", "cannot tolerate a node failure", true},
		{"two are down", func(r shop) { down(r, 1); down(r, 2) }, nodes, "1 of 3 up", "quorum lost", true},
		{"one has a full disk", func(r shop) { refuse(r, overview.Facts{DiskFull: true}, 2) }, nodes, "3 of 3 up", "tolerates only the failure of c:1", false},
		{"all disks are full", func(r shop) { refuse(r, overview.Facts{DiskFull: true}, 0, 1, 2) }, nodes, "3 of 3 up", "too few nodes have disk space", false},
		{"one is down, and one has a full disk", func(r shop) { down(r, 1); refuse(r, overview.Facts{DiskFull: true}, 2) }, nodes, "2 of 3 up", "too few nodes have disk space", true},
		{"two are down, and one has a full disk", func(r shop) { down(r, 0); down(r, 1); r.Nodes[2].Refuses = true }, nodes, "1 of 3 up", "quorum lost", true},
		{"disks have just filled", func(r shop) { r.Nodes[1].Refuses, r.Nodes[2].Refuses = true, true }, writes, "unavailable", "b:1 and c:1 have no disk space for their log", true},
		{"a node on its own", func(r shop) { r.Standalone = true }, nodes, "1 up", "standalone, no failover", false},
		{"the disk with the least room", func(r shop) { freeSpace(r); r.Nodes[1].DiskFree, r.Nodes[1].DiskLow = 1e9, true }, disk, "1 GB free", "on b:1", true},
		{"a disk of which the size is known", func(r shop) { freeSpace(r); r.Nodes[1].DiskFree, r.Nodes[1].DiskSize = 50e9, 500e9 }, disk, "50 GB free", "450 GB of 500 GB used on b:1", false},
		{"a disk that fills up", func(r shop) { freeSpace(r); fills(r, 2); r.Nodes[0].DiskFree = 40e9 }, disk, "52 GB free", "448 GB of 500 GB used on c:1, full in 9 hours", false},
		{"a disk that is not known", func(r shop) { r.Nodes = r.Nodes[:1]; r.Nodes[0].DiskFree = -1 }, disk, "unknown", "", false},
		{"memory", func(r shop) { freeSpace(r); r.Nodes[1].Memory = 7e9 }, memory, "9 GB free", "7 GB of 16 GB used on b:1", false},
		{"memory without a limit", func(r shop) { r.Nodes = r.Nodes[:1]; r.Nodes[0].Memory = 6e9 }, memory, "6 GB used", "no maxmemory limit on a:1", false},
		{"a node that tells nothing", func(r shop) { r.Nodes = r.Nodes[:1]; r.Nodes[0].Known = false }, memory, "unknown", "", false},
	} {
		t.Run(row.name, func(t *testing.T) {
			if v := newShop(row.state).Vitals()[row.cell]; v.Is != row.is || v.More != row.more || v.Harm != row.harm {
				t.Errorf("the cell says %q, %q, harm: %v", v.Is, v.More, v.Harm)
			}
		})
	}
}
