package replication_test

import (
	"testing"
	"time"

	"github.com/millrace-io/millrace/replication"
)

func TestSidelinedLeaderIsReplaced(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := &group{t: t, cut: make(map[[2]uint64]bool)}
		for node := range uint64(3) {
			g.join(node + 1)
		}
		old := g.leader()
		old.submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
		old.Sideline([]uint64{old.Origin.Node}, replication.Bypassed)
		time.Sleep(5 * time.Second)
		if g.leader() == old {
			t.Fatal("the sidelined replica still leads")
		}
		old.submit(replication.Change, "PUSH", "l", "v").want(t, string(replication.ReplyInterrupted()))
		g.leader().submit(replication.Change, "PUSH", "l", "v").want(t, ":2\r\n")
		old.Sideline(nil, replication.NoFault)
		old.submit(replication.Read, "LEN", "l").want(t, ":2\r\n")
	})
}
