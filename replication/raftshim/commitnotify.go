package raftshim

import "github.com/hashicorp/raft"

// A hashicorp/raft follower learns that an entry is committed from the next append, or about 50 ms later if there is none. But a
// client gets its reply from the node to which it is connected, which may be a follower. The leader therefore notifies the other
// replicas of each entry that it applies. The follower's shim delivers the notification to Raft as an empty append from the leader of
// that term.

// commitNotification reports that a leader has committed an entry of its term.
type commitNotification struct {
	leader, term, index uint64
}

// lastOf returns the index of the last entry in a message, or 0 if it has none.
func lastOf(rpc raft.RPC) uint64 {
	if a, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && len(a.Entries) > 0 {
		return a.Entries[len(a.Entries)-1].Index
	}
	return 0
}

func (n commitNotification) rpc() raft.RPC {
	id := ServerID(n.leader)
	return raft.RPC{
		Command: &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)},
			Term:      n.term, PrevLogEntry: n.index, PrevLogTerm: n.term, LeaderCommitIndex: n.index,
		},
		RespChan: make(chan raft.RPCResponse, 1), // nobody reads the answer
	}
}

// NotifyCommit records that a leader has committed an entry of its term, and queues the notification
// for Raft, replacing any older one.
func (sh *Shim) NotifyCommit(leader, term, index uint64) {
	sh.known.record(term, index)
	n := commitNotification{leader, term, index}
	for {
		select {
		case sh.commits <- n:
			return
		case <-sh.commits: // drop the older notification, which the new one supersedes
		}
	}
}
