package raftshim_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestTimeoutNowWithoutATermMustComeFromTheLeader(t *testing.T) {
	for sender, wantTerm := range map[string]uint64{"2": 6, "3": 5} {
		synctest.Test(t, func(t *testing.T) {
			h := newByHand()
			p := openByHand(t, vfs.NewMem(), h, time.Hour)
			h.heartbeat("2", 5)
			h.message(&raft.TimeoutNowRequest{RPCHeader: header(sender)})
			synctest.Wait()
			if term := p.raft.CurrentTerm(); term != wantTerm {
				t.Errorf("after a message from node %s the term is %d, want %d", sender, term, wantTerm)
			}
			must.OK(t, p.stop())
		})
	}
}
