package raftshim_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/vfs"
)

// A node receives a vote request for one term concurrently with a heartbeat of a later term. It must not revert to the earlier term,
// in which it would accept entries from an old leader.
func TestTermNeverFalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var slow atomic.Bool
		sync := make(chan struct{})
		disk := vfs.WithFaults(vfs.NewMem(), func(op vfs.Op) error {
			if slow.Load() && (op.Kind == vfs.OpDataSync || op.Kind == vfs.OpSync) {
				<-sync
			}
			return nil
		})
		transport := newByHand()
		p := openByHand(t, disk, transport, time.Hour)
		slow.Store(true)
		voted, heard := make(chan raft.RPCResponse, 1), make(chan raft.RPCResponse, 1)
		go func() {
			voted <- transport.message(&raft.RequestVoteRequest{RPCHeader: header("2"), Term: 5, LastLogIndex: 1, LastLogTerm: 1, LeadershipTransfer: true})
		}()
		synctest.Wait() // it is writing term 5
		go func() { heard <- transport.heartbeat("3", 7) }()
		synctest.Wait()
		slow.Store(false)
		close(sync)
		<-voted
		<-heard
		late := transport.message(&raft.AppendEntriesRequest{RPCHeader: header("2"), Term: 6, PrevLogEntry: 1, PrevLogTerm: 1,
			Entries: []*raft.Log{{Index: 2, Term: 6, Data: []byte("of a leader that is gone")}}})
		if a := late.Response.(*raft.AppendEntriesResponse); a.Success || a.Term != 7 {
			t.Errorf("an append of term 6 behind a heartbeat of term 7: %+v", a)
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
		if got := p.log.State().Term; got != 7 {
			t.Errorf("term %d on disk", got)
		}
	})
}

// An acknowledged heartbeat renews the leader's lease, which promises that this replica does not vote.
func TestReplicaThatCannotStoreATermAcknowledgesNoHeartbeat(t *testing.T) {
	for name, begin := range map[string]any{
		"vote":          &raft.RequestVoteRequest{RPCHeader: header("3"), Term: 6, LastLogIndex: 1, LastLogTerm: 1, LeadershipTransfer: true},
		"own candidacy": &raft.TimeoutNowRequest{RPCHeader: header("2")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newByHand()
				p := openByHand(t, vfs.NewMem(), h, time.Hour)
				h.heartbeat("2", 5)
				p.stable.full.Store(true)
				go h.message(begin)
				synctest.Wait()
				heard := make(chan raft.RPCResponse, 1)
				go func() { heard <- h.heartbeat("2", 5) }()
				time.Sleep(time.Second)
				p.stable.full.Store(false)
				if a := (<-heard).Response.(*raft.AppendEntriesResponse); a.Success {
					t.Errorf("a heartbeat of term 5 is acknowledged: %+v", a)
				}
				synctest.Wait()
				must.OK(t, p.stop())
			})
		})
	}
}
