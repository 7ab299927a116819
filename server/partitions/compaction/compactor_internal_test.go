package compaction

import (
	"testing"

	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	rpctest.Golden(t, rewrite, rpc.None{}, []uint32{0, 2})
	rpctest.Golden(t, purge, rpc.None{}, []uint32{0, 1, 2})
	rpctest.Golden(t, purge060, rpc.None{}, []uint32{0, 1, 2})
}

func TestEveryReplicaMustBeCovered(t *testing.T) {
	p := placement{partitions: []meta.Partition{{Number: 0}, {Number: 1, Nodes: []uint64{2}}}}
	on := func(node uint64, partitions ...uint32) result { return result{Node: node, Value: partitions} }
	for _, row := range []struct {
		name              string
		rewritten, purged []result
		want              bool
	}{
		{"complete", []result{on(1, 0), on(2, 1)}, []result{on(1, 0), on(2, 0, 1)}, true},
		{"no leader", []result{on(1, 0), on(2)}, []result{on(1, 0), on(2, 0, 1)}, false},
		{"replica not created yet", []result{on(1, 0, 1), on(2)}, []result{on(1, 0, 1), on(2, 0)}, false},
	} {
		if got := p.coveredBy(row.rewritten, row.purged); got != row.want {
			t.Errorf("%s: %v", row.name, got)
		}
	}
}
