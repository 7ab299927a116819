package compaction

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	rpctest.Golden(t, rewrite, rpc.None{}, []uint32{0, 2})
	rpctest.Golden(t, purge, rpc.None{}, []uint32{0, 1, 2})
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

func TestRewriteFollowsALeaderThatMoves(t *testing.T) {
	p := placement{partitions: []meta.Partition{{Number: 0}, {Number: 1}}}
	first, second := result{Node: 1, Value: []uint32{0}}, result{Node: 2, Value: []uint32{1}}
	for _, row := range []struct {
		name    string
		rounds  []result // the last repeats
		ran     int
		covered bool
	}{
		{"moved", []result{first, first, second}, 3, true},
		{"no leader", []result{first}, maxRounds, false},
		{"failed", []result{first, {Node: 2, Err: errors.New("disk full")}}, 2, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ran := 0
			all := p.rewriteAll(t.Context(), func() []result {
				ran++
				return []result{row.rounds[min(ran, len(row.rounds))-1]}
			})
			if covered := p.coveredBy(all, nil); ran != row.ran || covered != row.covered {
				t.Errorf("%s: %d rounds, covered %v; want %d, %v", row.name, ran, covered, row.ran, row.covered)
			}
		})
	}
}
