package replication

import (
	"testing"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/must"
)

// The target of a split is at the first level until its leader raises that, and sessions can begin before.
// A replica that lacks a session would skip its writes, which the other replicas acknowledge.
func TestSnapshotKeepsSessionsAtEachLevel(t *testing.T) {
	for level := uint32(feature.First); level <= feature.Newest; level++ {
		var leader, replica state
		leader.level.applied.Store(level)
		leader.sessions.begin(&Request{Args: [][]byte{[]byte(requestSession), []byte("4"), []byte("9")}})
		replica.level.applied.Store(feature.First)
		replica.level.known = feature.Newest
		must.OK(t, replica.restoreHead(leader.headLocked()))
		write := &Request{Forwarded: &Forwarded{Node: 4, Session: 9}}
		if leader.misrouted(write) || replica.misrouted(write) || replica.level.applied.Load() != level {
			t.Errorf("level %d: the restored replica has level %d and the sessions %v", level, replica.level.applied.Load(), replica.sessions.current)
		}
	}
}
