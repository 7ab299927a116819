package raftshim_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/storage/vfs"
)

// A leader that backs off from a replica may meanwhile commit more than its next message carries. The replica's own entries of an
// earlier term are at those indexes, and must not be mistaken for the committed ones.
func TestOldEntriesAreNotTakenForCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := newByHand()
		p := openByHand(t, vfs.NewMem(), transport, time.Hour)
		send := func(from string, term, committed uint64, entries ...*raft.Log) {
			t.Helper()
			answer := transport.message(&raft.AppendEntriesRequest{
				RPCHeader: header(from), Term: term, PrevLogEntry: 1, PrevLogTerm: 1, Entries: entries, LeaderCommitIndex: committed,
			})
			if a := answer.Response.(*raft.AppendEntriesResponse); !a.Success {
				t.Fatalf("append of term %d: %+v", term, a)
			}
			synctest.Wait()
		}
		empty := func(term uint64) *raft.Log {
			return &raft.Log{Index: 2, Term: term}
		}
		send("2", 5, 1, empty(5))
		send("3", 6, 2)
		if applied := p.raft.AppliedIndex(); applied > 1 { // the next message would find another history, and get no answer
			t.Errorf("entry %d of the old leader was applied", applied)
		} else {
			send("3", 6, 2, empty(6))
			if p.raft.AppliedIndex() != 2 {
				t.Errorf("applied up to %d, want the new leader's entry 2", p.raft.AppliedIndex())
			}
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
}
