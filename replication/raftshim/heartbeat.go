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
		if sh.beatsAtOnce(rpc, beat) {
			sh.MetLeader()
			return
		}
		select {
		case <-sh.ended:
		case sh.slowBeats <- rpc:
		}
	})
}

// beatsAtOnce handles a heartbeat on the fast path, if it may. The response renews the leader's lease, so
// it must wait while this replica decides on a vote, or has yet to store a later term.
func (sh *Shim) beatsAtOnce(rpc raft.RPC, beat func(raft.RPC)) bool {
	a, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok || sh.terms == nil || !sh.electing.TryRLock() {
		return false
	}
	defer sh.electing.RUnlock()
	return a.Term >= sh.wantedTerm.Load() && sh.terms.DuringTerm(a.Term, func() { beat(rpc) })
}

// wantTerm records that Raft is about to store a term.
func (sh *Shim) wantTerm(term uint64) {
	for {
		wanted := sh.wantedTerm.Load()
		if term <= wanted || sh.wantedTerm.CompareAndSwap(wanted, term) {
			return
		}
	}
}
