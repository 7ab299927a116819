package server

import (
	"runtime"
	"testing"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/rpc/rpctest"
	"github.com/millrace-io/millrace/streams"
)

func TestNodeOnItsOwnLeadsAll(t *testing.T) {
	p := start(t, newDisk(), inPartitions(2))
	if r := p.overviews.newest(); len(r.Leaders) != 2 || r.Leaders[1].Node != r.Nodes[0].ID {
		t.Errorf("leaders %+v of %+v", r.Leaders, r.Nodes)
	}
}

// Clients that ask for what only the state knows wait for a command that runs for long. Other clients of their event
// loops do not.
func TestQuestionsToAHeldUpState(t *testing.T) {
	for _, question := range []string{"INFO", "MEMORY STATS", "MILLRACE COUNT s - +"} {
		t.Run(question, func(t *testing.T) {
			p := start(t, newDisk())
			held, release := make(chan bool), make(chan bool)
			go p.partitions.All()[0].WithWriteLock(func() { held <- true; <-release })
			<-held
			asking := dial(t, p)
			if err := asking.send(question); err != nil {
				t.Fatal(err)
			}
			for range 4 * runtime.GOMAXPROCS(0) {
				other := dial(t, p)
				for range 10 {
					other.must(t, "PING")
				}
			}
			close(release)
			if _, err := asking.receive(); err != nil {
				t.Error(err)
			}
		})
	}
}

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
