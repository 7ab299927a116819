package standby

import (
	"testing"

	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	rpctest.Golden(t, getProgress, rpc.None{}, &progress{Trouble: "t", Seeds: true, Fit: true, Takes: true, LacksKey: true, File: 4, Applied: 5})
}
