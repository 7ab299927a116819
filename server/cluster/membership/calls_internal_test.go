package membership

import (
	"errors"
	"testing"

	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	rpctest.Golden(t, getOverview, rpc.None{}, overview.Node{ID: "1", Version: "0.3.0"})
	rpctest.Golden(t, restartNode, rpc.None{}, rpc.None{})
	rpctest.Golden(t, listClients, rpc.None{}, overview.Clients{List: "id=1"})
	rpctest.Golden(t, unblockClient, unblockRequest{263, true}, true)
	rpctest.Golden(t, killClient, 263, true)
	rpctest.Golden(t, getImport, rpc.None{}, &overview.Import{Node: "m1"})
	rpctest.Golden(t, controlImport, importRequest{overview.Switch, "m1"}, []byte("ERR no"))
	rpctest.Golden(t, isRemoved, removalRequest{2, 5}, removalResponse{true})
}

// The parts of a node that make its overview may not exist yet.
func TestStartingNodeRejectsTheOverviewCall(t *testing.T) {
	var network rpctest.Network
	starting := network.Add(2)
	starting.SetStage(rpc.Joined)
	getOverview.Handle(starting, returning(func() overview.Node { panic("the handler has run") }))
	if _, err := getOverview.Call(t.Context(), network.Add(1), 2, rpc.None{}); !errors.Is(err, rpc.ErrNotReady) {
		t.Error(err)
	}
}
