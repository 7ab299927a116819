package raftshim

import "github.com/hashicorp/raft"

// boundCommit caps the commit index of an AppendEntries request at the last entry that the request carries or matches. Beyond that
// point, this replica's log may hold its own entries of an earlier term, which conflict with the leader's. hashicorp/raft does not
// check this, and its leader sends its current commit index even if it selected the entries before waiting for a broken link.
func boundCommit(rpc raft.RPC) raft.RPC {
	a, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok {
		return rpc
	}
	if end := max(a.PrevLogEntry, lastOf(rpc)); a.LeaderCommitIndex > end {
		bounded := *a
		bounded.LeaderCommitIndex = end
		rpc.Command = &bounded
	}
	return rpc
}
