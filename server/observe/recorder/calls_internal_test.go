package recorder

import (
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	at := time.Unix(60, 0).UTC()
	q := &historyRequest{From: at, Every: time.Minute, Steps: 2, Until: at, Streams: []streamSelector{{1, "s", []display.Text{"g"}}}}
	rpctest.Golden(t, getHistory, q, &overview.Past{From: at, Every: 60})
}
