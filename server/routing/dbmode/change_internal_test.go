package dbmode

import (
	"testing"

	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	rpctest.Golden(t, awaitVersion, versionRequest{DB: 1, Version: 2}, rpc.None{})
	rpctest.GoldenFile(t, "dbmode.AwaitVersion-drain", awaitVersion, versionRequest{DB: 1, Version: 2, DrainSwaps: true}, rpc.None{})
}
