package raftshim_test

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/vfs"
)

// withSnapshot runs a test on a follower whose log has entry 21, after a snapshot of entry 20.
func withSnapshot(t *testing.T, test func(*testing.T, *bareReplica, func(previousTerm, index uint64) bool)) {
	synctest.Test(t, func(t *testing.T) {
		h := newByHand()
		p := openByHand(t, vfs.NewMem(), h, time.Hour)
		responses := make(chan raft.RPCResponse, 1)
		h.rpcs <- p.snapshotRPC(t, 20, responses)
		must.OK(t, (<-responses).Error)
		appendUpTo := func(previousTerm, last uint64) bool {
			a := &raft.AppendEntriesRequest{RPCHeader: header("2"), Term: 2, PrevLogEntry: 20, PrevLogTerm: previousTerm}
			for index := uint64(21); index <= last; index++ {
				a.Entries = append(a.Entries, &raft.Log{Index: index, Term: 2})
			}
			return h.message(a).Response.(*raft.AppendEntriesResponse).Success
		}
		if !appendUpTo(1, 21) {
			t.Fatal("the entry after the snapshot is rejected")
		}
		test(t, p, appendUpTo)
		must.OK(t, p.stop())
	})
}

// A leader sends whatever its store returns, and a follower applies it.
func TestLastEntryOfASnapshotIsNotInvented(t *testing.T) {
	withSnapshot(t, func(t *testing.T, p *bareReplica, _ func(_, _ uint64) bool) {
		var entry raft.Log
		if err := p.shim.LogStore().GetLog(20, &entry); !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("got %+v, %v, want no entry", entry, err)
		}
	})
}

func TestAppendMayFollowTheLastEntryOfASnapshot(t *testing.T) {
	withSnapshot(t, func(t *testing.T, p *bareReplica, appendUpTo func(_, _ uint64) bool) {
		if appendUpTo(2, 22) {
			t.Error("an append after another entry 20 is accepted")
		}
		if !appendUpTo(1, 22) {
			t.Error("an append after entry 20 is rejected")
		}
		if last := p.raft.LastIndex(); last != 22 {
			t.Errorf("the log ends at %d, want 22", last)
		}
	})
}

// After a restart, Raft takes the replayed state for its last snapshot, and does not know the real one.
func TestLeaderContinuesAfterASnapshotThatRaftDoesNotKnow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newByHand()
		servers := []raft.Server{{ID: "1", Address: "1"}, {ID: "2", Address: "2", Suffrage: raft.Nonvoter}}
		p := openAmong(t, servers, vfs.NewMem(), h, time.Second)
		time.Sleep(5 * time.Second)
		must.OK(t, p.raft.Barrier(0).Error())
		last, term := p.raft.LastIndex(), p.raft.CurrentTerm()
		sink, err := p.snapshots.Create(1, last, term, raft.Configuration{Servers: servers}, 1, nil)
		must.OK(t, err)
		must.OK(t, errors.Join(sink.Close(), p.log.Reset(last, term), p.raft.Barrier(0).Error()))

		_, follower := raft.NewInmemTransport("2")
		h.Connect("2", follower)
		for snapshots, continued := 0, false; !continued; {
			switch rpc := <-follower.Consumer(); r := rpc.Command.(type) {
			case *raft.InstallSnapshotRequest:
				_, err := io.Copy(io.Discard, rpc.Reader)
				rpc.Respond(&raft.InstallSnapshotResponse{Term: term, Success: true}, err)
				snapshots++
			case *raft.AppendEntriesRequest:
				continued = r.PrevLogEntry == last && r.PrevLogTerm == term
				rpc.Respond(&raft.AppendEntriesResponse{Term: term, Success: continued || r.PrevLogEntry == 0}, nil)
			}
			if snapshots > 1 {
				t.Error("the leader sends its snapshot again")
				break
			}
		}
		h.Disconnect("2")
		must.OK(t, p.stop())
	})
}
