package archiver

import (
	"testing"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	ids := []replication.PartitionID{1, 2}
	positions := []position{{1, 2, 3, versionedSlots{hashslot.Range{First: 4, End: 5}, 6}, true, replication.Digest{Index: 7, Sum: "s"}}}
	rpctest.Golden(t, getStatus, rpc.None{}, report{
		Address: "a", Chain: "c", Takeovers: 1, Node: 2, Writes: true, Current: 3, Well: 4, Leased: true, Lease: 5, Within: 6, Trouble: "t", BackedUp: 7,
		Last: &chain.Head{Chain: "c", Number: 8, Since: 9, Demoted: true, Reached: chain.Moment{At: chain.Positions{0: 10}}, Partitions: []chain.Stretch{{Number: 1, Last: 11, Term: 12}}},
	})
	rpctest.Golden(t, flush, rpc.None{}, rpc.None{})
	rpctest.Golden(t, getPositions, ids, positions)
	rpctest.Golden(t, logCut, cutRequest{"c", ids}, positions)
	rpctest.Golden(t, resume, "c", rpc.None{})
	rpctest.Golden(t, getEntries, entriesRequest{1, 2, 3, 4, 5}, entriesResponse{[]byte("e"), 1, 2, true, true, true})
}
