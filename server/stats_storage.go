package server

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/machine"
	"github.com/millrace-io/millrace/internal/stats"
)

func (n *Node) memoryStats() stats.Memory {
	m := n.memory.Stats()
	m.Dataset, m.Machine = n.partitions.Dataset(), machine.Memory()
	m.Scarce = m.Limit > 0 && n.health.scarce.is() // the alarm can be a second old
	return m
}

func (n *Node) logStats() stats.Log {
	s, space := n.disk.Log.Stats(), n.disk.Space()
	return stats.Log{
		Syncs: s.Syncs, Writes: s.Writes, Written: s.Bytes, Segments: s.Segments, Bytes: s.LogBytes, Fsync: string(n.live.Config().Fsync),
		Refuses: space.Full || n.disk.Low(), Loading: !n.life.serves(), DiskFree: space.Free, DiskSize: space.Size, DiskScarce: n.health.space.is(),
		SyncTook: n.diagnostics.Syncs.Stats(), CommitTook: n.diagnostics.Commits.Stats(),
	}
}

// topology returns the cluster's topology, or nil on a standalone node.
func (n *Node) topology() *commands.Topology {
	if n.cluster == nil {
		return nil
	}
	return n.cluster.Topology()
}
