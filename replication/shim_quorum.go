package replication

import (
	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/broken"
)

// AppendEntries implements raft.Transport.
func (sh *shim) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if isHeartbeat(args) {
		return sh.heartbeat(id, target, args, resp)
	}
	sh.awaitLink(id, args.Term)
	return sh.appendEntries(id, target, args, resp)
}

// appendEntries sends an append or a heartbeat, and counts its response toward the quorum check.
func (sh *shim) appendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	number := sh.opts.QuorumCheck.next()
	err := sh.Transport.AppendEntries(id, target, args, resp)
	if err != nil {
		return err
	}
	if broken.Is(broken.OldHeartbeatCounts) {
		number = sh.opts.QuorumCheck.next()
	}
	sh.observeTerm(resp.Term, args.Term)
	if resp.Term > args.Term && isHeartbeat(args) {
		return errHeartbeatRejected
	}
	if node, ok := nodeOf(id); ok && resp.Term == args.Term {
		sh.opts.QuorumCheck.answer(node, args.Term, number)
	}
	return nil
}

// isHeartbeat reports whether a request neither carries entries nor checks the follower's log.
func isHeartbeat(r *raft.AppendEntriesRequest) bool {
	return r.PrevLogEntry == 0 && len(r.Entries) == 0
}
