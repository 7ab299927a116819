package raftshim_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/snapshot"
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

// A leader repeats a rejected append without adding newer entries. If it was started from an outdated
// copy, only those entries show the conflict, so an append of compacted entries must succeed.
func TestAppendOfCompactedEntriesSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		store, err := snapshot.Open(disk, "/", 1)
		must.OK(t, err)
		w, err := store.Create(snapshot.Meta{Index: 30, Term: 5, Version: 1, Format: 1, Configuration: raft.EncodeConfiguration(raft.Configuration{})})
		must.OK(t, err)
		must.OK(t, w.Section(1, nil))
		must.OK(t, w.Commit())
		transport := newByHand()
		p := openByHand(t, disk, transport, time.Hour)
		p.committed.Store(30)
		for _, c := range []struct {
			name       string
			term, prev uint64
			succeeds   bool
		}{
			{"compacted", 6, 10, true},
			{"from an old leader", 5, 10, false},
			{"beyond the log", 6, 31, false},
		} {
			answer := transport.message(&raft.AppendEntriesRequest{RPCHeader: header("3"), Term: c.term, PrevLogEntry: c.prev, PrevLogTerm: 5})
			if a := answer.Response.(*raft.AppendEntriesResponse); a.Success != c.succeeds {
				t.Errorf("%s: %+v", c.name, a)
			}
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
}
