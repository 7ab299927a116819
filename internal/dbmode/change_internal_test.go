package dbmode

import (
	"testing"

	"github.com/millrace-io/millrace/internal/rpc"
	"github.com/millrace-io/millrace/internal/rpc/rpctest"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	rpctest.Golden(t, awaitVersion, versionRequest{1, 2}, rpc.None{})
}
