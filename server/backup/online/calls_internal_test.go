package online

import (
	"testing"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	states := summary{Shares: []hashslot.Range{{First: 1, End: 9}}, Moved: true, Packs: true, Applied: 3, Handed: true}
	rpctest.Golden(t, logCut, cutRequest{"c", []replication.PartitionID{1, 2}}, remoteBackup{ID: "b-1", Summary: states})
	rpctest.Golden(t, resume, "x", rpc.None{})
	rpctest.Golden(t, readPart, "x", []byte("bytes"))
	rpctest.Golden(t, keepAlive, "x", rpc.None{})
	rpctest.Golden(t, closeBackup, "x", rpc.None{})
}
