package raftshim

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/hashicorp/raft"
)

// ErrOtherHistory stops a node if the leader's entries conflict with committed entries in this node's log. Either the other nodes were
// started from older copies of their data directories, or this node was started from a data directory of another cluster.
var ErrOtherHistory = errors.New("the other nodes were started from outdated copies of their data directories")

// commitTrackingLog is a log that persists its commit index. raftstore.Log implements it.
type commitTrackingLog interface {
	MarkCommitted(upto func() uint64)
	Committed() uint64
	Differs(index, term uint64) bool
	Term(index uint64) (term uint64, known bool)
}

// keepCommitted makes the log persist its commit index.
func (sh *Shim) keepCommitted() {
	if l, ok := sh.opts.Log.(commitTrackingLog); ok {
		sh.committed = l.Committed()
		l.MarkCommitted(sh.opts.StoredCommit)
	}
}

// CommittedAtStart returns the commit index that the log recorded before startup.
func (sh *Shim) CommittedAtStart() uint64 { return sh.committed }

// committedIndex returns the highest commit index known now or before startup.
func (sh *Shim) committedIndex() uint64 { return max(sh.committed, sh.opts.StoredCommit()) }

// acceptCompacted turns an append that ends in the compacted, committed part of the log into a
// heartbeat, which succeeds. Raft would reject the append. The leader would then repeat it forever,
// and never send the later entries that otherHistory can compare.
func (sh *Shim) acceptCompacted(rpc raft.RPC) raft.RPC {
	l, tracks := sh.opts.Log.(commitTrackingLog)
	a, isAppend := rpc.Command.(*raft.AppendEntriesRequest)
	if !tracks || !isAppend || isHeartbeat(a) {
		return rpc
	}
	end := max(a.PrevLogEntry, lastOf(rpc))
	if a.PrevLogEntry < sh.raft.AppliedIndex() {
		rpc.Command = sh.afterSnapshot(a)
	}
	if end > sh.committedIndex() || end >= sh.raft.LastIndex() {
		return rpc
	}
	if _, known := l.Term(end); !known {
		rpc.Command = &raft.AppendEntriesRequest{RPCHeader: a.RPCHeader, Term: a.Term}
	}
	return rpc
}

// afterSnapshot removes the entries up to the end of the newest snapshot from an append that includes
// that entry. Raft rejects an append whose predecessor is compacted.
func (sh *Shim) afterSnapshot(a *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	newest, err := sh.newestSnapshot()
	i := slices.IndexFunc(a.Entries, func(e *raft.Log) bool { return e.Index == newest.Index })
	if err != nil || i < 0 {
		return a
	}
	rest := *a
	rest.PrevLogEntry, rest.PrevLogTerm, rest.Entries = newest.Index, a.Entries[i].Term, a.Entries[i+1:]
	return &rest
}

// acceptsAppliedSnapshot acknowledges a late snapshot whose entries this replica has already applied.
// Raft would revert the state to it, although the log after it may be compacted.
func (sh *Shim) acceptsAppliedSnapshot(rpc raft.RPC) bool {
	r, ok := rpc.Command.(*raft.InstallSnapshotRequest)
	if !ok || r.Term < sh.raft.CurrentTerm() || r.LastLogIndex > sh.raft.AppliedIndex() || sh.replica.Differs() {
		return false
	}
	_, err := io.Copy(io.Discard, rpc.Reader)
	rpc.Respond(&raft.InstallSnapshotResponse{Term: r.Term, Success: true}, err)
	return true
}

// otherHistory stops the node if a leader's message conflicts with a committed entry. It reports whether it stopped the node.
func (sh *Shim) otherHistory(rpc *raft.RPC) bool {
	l, ok := sh.opts.Log.(commitTrackingLog)
	if !ok {
		return false
	}
	committed := sh.committedIndex()
	differs := func(index, term uint64) bool { return index > 0 && index <= committed && l.Differs(index, term) }
	var term uint64
	is := false
	switch r := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		term = r.Term
		is = differs(r.PrevLogEntry, r.PrevLogTerm) || slices.ContainsFunc(r.Entries, func(e *raft.Log) bool { return differs(e.Index, e.Term) })
	case *raft.InstallSnapshotRequest:
		term, is = r.Term, differs(r.LastLogIndex, r.LastLogTerm) || sh.missingFrom(rpc, r.Size)
	}
	if !is || term < sh.raft.CurrentTerm() {
		return false // the entries agree, or the message is from an old leader
	}
	sh.opts.Fatal(fmt.Errorf("the leader's log conflicts with entries that this node has acknowledged, up to index %d: %w",
		committed, ErrOtherHistory))
	return true // the node is stopping, so the message gets no response
}

// missingFrom asks the replica whether the snapshot in a message lacks its state. Raft can still read
// the whole snapshot afterwards.
func (sh *Shim) missingFrom(rpc *raft.RPC, size int64) bool {
	var start bytes.Buffer
	missing := sh.replica.MissingFrom(io.TeeReader(rpc.Reader, &start), size)
	rpc.Reader = io.MultiReader(&start, rpc.Reader)
	return missing
}
