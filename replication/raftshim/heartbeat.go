package raftshim

import "github.com/hashicorp/raft"

// termStore is a stable store that can briefly block term changes.
type termStore interface {
	// DuringTerm calls fn if term is the stored term, and blocks term changes until fn returns.
	DuringTerm(term uint64, fn func()) bool
}

// SetHeartbeatHandler implements raft.Transport. Raft handles a heartbeat on the goroutine that received it, so that a slow disk does
// not depose a leader. However, Raft also adopts new terms on that goroutine, racing with its main loop. The stored term could then
// revert to the earlier of two terms, and the replica would follow an old leader again. Only heartbeats of the stored term therefore
// use this fast path. All others are delivered like any other message.
func (sh *Shim) SetHeartbeatHandler(beat func(raft.RPC)) {
	if beat == nil {
		sh.Transport.SetHeartbeatHandler(nil)
		return
	}
	sh.Transport.SetHeartbeatHandler(func(rpc raft.RPC) {
		a, ok := rpc.Command.(*raft.AppendEntriesRequest)
		if ok && sh.terms != nil && sh.terms.DuringTerm(a.Term, func() { beat(rpc) }) {
			sh.MetLeader()
			return
		}
		sh.deliver(rpc)
	})
}
