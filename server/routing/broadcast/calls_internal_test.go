package broadcast

import (
	"testing"

	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	rpctest.Golden(t, pauseRequests, pauseRequest{7, true}, rpc.None{})
	rpctest.Golden(t, isCoordinating, 7, true)
}
