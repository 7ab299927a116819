package collector

import (
	"testing"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/streams"
)

func TestCallsKeepTheirWireFormat(t *testing.T) {
	request := viewQuestion{
		Partitions: []replication.PartitionID{1}, Options: stats.StreamOptions{Match: "m", By: stats.ByBehind, Skip: 1, Most: 2},
		Letters: true, One: true, Counts: true, DB: 3, Key: []byte("\xff"), Start: streams.ID{Ms: 4}, End: streams.ID{Seq: 5},
	}
	rpctest.Golden(t, queryStreams, request, viewAnswer{
		Streams: stats.Streams{Shown: []stats.Stream{{Name: "\xff", Bytes: 1, Shown: []stats.Group{{Name: "g", Lag: 2}}}}, NotShown: 3},
		Letters: []stats.DeadLetterStream{{Last: 4}}, Count: 5, Err: "e",
	})
}
