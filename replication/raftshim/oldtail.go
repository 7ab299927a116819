package raftshim

import "github.com/hashicorp/raft"

// replaceableTail is a log whose tail can be replaced by a leader's snapshot. raftstore.Log implements it.
type replaceableTail interface {
	TruncationEntry(index, term uint64) *raft.Log
	CancelTruncation()
	Hides() (lastIndex, lastTerm uint64, is bool)
}

// cutOldTail prepares Raft for a leader's snapshot that conflicts with the log. It first delivers an append that makes Raft truncate
// the stale tail of its log.
func (sh *Shim) cutOldTail(rpc raft.RPC) {
	l, ok := sh.opts.Log.(replaceableTail)
	r, isSnapshot := rpc.Command.(*raft.InstallSnapshotRequest)
	if !ok || !isSnapshot || r.Term < sh.raft.CurrentTerm() {
		return
	}
	cut := l.TruncationEntry(r.LastLogIndex, r.LastLogTerm)
	if cut == nil {
		return
	}
	sh.opts.Logger.Info("replacing uncommitted log entries with the leader's snapshot", "snapshot", r.LastLogIndex, "last", sh.raft.LastIndex())
	answer := make(chan raft.RPCResponse, 1)
	if !sh.deliver(raft.RPC{
		Command: &raft.AppendEntriesRequest{RPCHeader: r.RPCHeader, Term: r.Term, Entries: []*raft.Log{cut}}, RespChan: answer,
	}) {
		return
	}
	select {
	case <-sh.ended:
	case a := <-answer:
		if done, ok := a.Response.(*raft.AppendEntriesResponse); !ok || !done.Success {
			l.CancelTruncation() // Raft has seen a newer term and will reject the snapshot too
		}
	}
}

// hides returns the actual last entry of the log if Raft considers a different entry to be the last.
func (sh *Shim) hides() (lastIndex, lastTerm uint64, is bool) {
	if l, ok := sh.opts.Log.(replaceableTail); ok {
		return l.Hides()
	}
	return 0, 0, false
}

// refusesOlderLog rejects a candidate whose log is less up to date than this replica's. Raft cannot check this while it is mistaken
// about the last entry.
func (sh *Shim) refusesOlderLog(rpc raft.RPC) bool {
	index, term, is := sh.hides()
	return is && sh.refuseVote(rpc, func(c candidate) bool {
		return behind(c.lastTerm, c.lastIndex, term, index)
	})
}
