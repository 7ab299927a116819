package reshard

import (
	"testing"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	together := []hashslot.Range{{First: 1, End: 9}}
	rpctest.Golden(t, prepareBatch, batchRequest{3, 4}, readiness{true, [2]uint64{5, 6}, 7, together, false})
	rpctest.Golden(t, saveBatch, batchRequest{3, 4}, rpc.None{})
	rpctest.Golden(t, awaitVersion, batchRequest{3, 4}, rpc.None{})
	rpctest.Golden(t, splitPoint, splitRequest{2, []hashslot.Range{}}, splitResponse{8192})
	rpctest.Golden(t, brokenBy, plannedSplit{together[0], 4}, map[string]string{"0 MSET": `MSET on "a" and "b" in database 0`})
	rpctest.Golden(t, crossSlotUse, rpc.None{}, usedTogether{together})
}
