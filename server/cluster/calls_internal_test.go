package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/fitness"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	first := nodeJSON{ID: "0000000000000001", Order: 1, Phase: "member", Addr: "h1:7379", Client: "h1:6379"}
	cluster := peersJSON{Format: 1, Cluster: "c1", Partitions: 3, Databases: 16, Nodes: []nodeJSON{first}, Checksum: "1a2b3c4d"}
	rpctest.Golden(t, hello, rpc.None{}, cluster)
	rpctest.Golden(t, requestJoin, nodeJSON{ID: "0000000000000002", Addr: "h2:7379", Knows: 3}, cluster)
	rpctest.Golden(t, recruit, cluster, rpc.None{})
	rpctest.Golden(t, lastBoot, start{7, 9131}, start{6, 4402})
	timing := fitness.Timing{Sustained: 1, Latest: 2, Pending: 3}
	report := fitness.Report{
		Boot: 7, Delay: 4, UsualDelay: 1, Disk: fitness.DiskReport{Timing: timing, Full: true},
		Links: map[uint64]fitness.LinkReport{2: {Timing: timing, Out: true, In: true}},
	}
	rpctest.Golden(t, exchangeReports, report, report)
	rpctest.Golden(t, checkDisk, rpc.None{}, rpc.None{})
	rpctest.Golden(t, checkLinks, true, []uint64{1, 2})
	rpctest.Golden(t, endProbation, 2, rpc.None{})
	progress := []Progress{{
		Group: 1, Last: 9, Applied: 8, Leader: 2, Term: 3, Level: 3, Members: []replication.Member{{Node: 2, Voter: true}},
		Stats: &ReplicaStats{Share: hashslot.Assignment{Range: hashslot.All, Version: 1}, Memory: 5, Packs: 6, Worked: 7, InUse: true},
		Load:  &Load{Zone: "a", Memory: 1, MaxMemory: 2, Disk: 3, DiskSize: 4}, Program: &Program{Version: "0.3.0", MaxLevel: 3},
	}}
	rpctest.Golden(t, getProgress, rpc.None{}, progress)
	rpctest.Golden(t, getReplicaProgress, 1, Progress{Group: 1, Last: 9, Applied: 8})

	cluster.Rules020 = new(bool)
	rpctest.GoldenFile(t, "cluster.Hello-rules", hello, rpc.None{}, cluster)
	progress[0].Load.Backup = Backup{At: time.Unix(1, 0).UTC(), File: "f", Bytes: 5}
	rpctest.GoldenFile(t, "cluster.Progress-backup", getProgress, rpc.None{}, progress)
}

// Package rpc recognizes these errors by their texts, so a text must not change.
func TestJoinRejectionsAreFinal(t *testing.T) {
	for sent, want := range map[error]bool{meta.ErrRemoved: true, meta.ErrLeaving: true, meta.ErrFull: true, errTooOld: true, errNotYet: false} {
		var network rpctest.Network
		requestJoin.Handle(network.Add(2), func(context.Context, mesh.Identity, nodeJSON) (peersJSON, error) { return peersJSON{}, sent })
		if _, err := requestJoin.Call(t.Context(), network.Add(1), 2, nodeJSON{}); isPermanent(err) != want {
			t.Errorf("%v: final is %v", sent, !want)
		}
	}
}
