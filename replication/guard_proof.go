package replication

import "github.com/hashicorp/raft"

// AppendEntries implements raft.Transport. Heartbeats come this way, too, so their answers count for the proof.
func (g *guard) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	g.group.awaitLink(id, args)
	number := g.proof.next()
	err := g.Transport.AppendEntries(id, target, args, resp)
	if err != nil {
		return err
	}
	g.answeredIn(resp.Term, args.Term)
	if resp.Term > args.Term && args.PrevLogEntry == 0 && len(args.Entries) == 0 {
		return errHeartbeatRejected
	}
	if node, ok := nodeOf(id); ok && resp.Term == args.Term {
		g.proof.answer(node, args.Term, number)
	}
	return nil
}
