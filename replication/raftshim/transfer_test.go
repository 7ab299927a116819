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

func TestTimeoutNowThatWaitsWhileTheTermAdvancesHasNoEffect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newByHand()
		p := openByHand(t, vfs.NewMem(), h, time.Hour)
		h.heartbeat("2", 5)
		p.stable.full.Store(true)
		go h.message(&raft.AppendEntriesRequest{RPCHeader: header("3"), Term: 6, PrevLogEntry: 1, PrevLogTerm: 1})
		synctest.Wait()
		late := &raft.TimeoutNowRequest{RPCHeader: header("2")}
		late.Addr = []byte("2@5")
		go h.message(late)
		synctest.Wait()
		p.stable.full.Store(false)
		time.Sleep(time.Second)
		if _, leader := p.raft.LeaderWithID(); leader != "3" || p.raft.CurrentTerm() != 6 {
			t.Errorf("the leader is %q in term %d, want 3 in term 6", leader, p.raft.CurrentTerm())
		}
		must.OK(t, p.stop())
	})
}
