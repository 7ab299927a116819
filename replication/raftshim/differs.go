package raftshim

import (
	"io"

	"github.com/hashicorp/raft"
)

// wantsSnapshot makes the leader send a snapshot if this replica's state has diverged. It responds to the leader's entries as if the
// log were empty. It rejects a snapshot that is not newer than this replica's own snapshots, which may contain the diverged state.
func (sh *Shim) wantsSnapshot(rpc raft.RPC) bool {
	if !sh.replica.Differs() {
		return false
	}
	switch r := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		if !sh.replica.AwaitsSnapshot() && r.Term >= sh.raft.CurrentTerm() && !isHeartbeat(r) {
			rpc.Respond(&raft.AppendEntriesResponse{Term: r.Term}, nil) // as if the log were empty
			return true
		}
	case *raft.InstallSnapshotRequest:
		if own, err := sh.newestSnapshot(); err != nil || own.Index >= r.LastLogIndex {
			_, err := io.Copy(io.Discard, rpc.Reader)
			rpc.Respond(&raft.InstallSnapshotResponse{Term: r.Term}, err)
			return true
		}
	}
	return false
}
