package resp

import "github.com/millrace-io/millrace/commands"

// redirection is the error for a command that another node must serve, or that no node can currently serve. The command was not run.
// EXEC returns the error unchanged, not as EXECABORT.
type redirection struct{ error }

// redirects reports whether clients are redirected to the leaders of hash slots, as in Redis Cluster. With redirection off, this costs
// only an option check.
func (s *Session) redirects() bool {
	return s.server.options.Redirect && s.server.node.Cluster() != nil
}

// followsRedirects reports whether this client is redirected. An in-process client acts for a client that cannot follow redirections,
// such as a browser, so the node forwards its commands as in proxy routing.
func (s *Session) followsRedirects() bool { return s.redirects() && !s.inProcess && !s.info.proxy }

// redirected returns a redirection if the command cannot be served here, and nil otherwise. EXEC is checked against the keys of all
// queued commands.
func (s *Session) redirected(cmd *commands.Command, sl *slot) error {
	if !s.followsRedirects() {
		return nil
	}
	if cmd.Class == commands.Transact {
		slot, keyed, replica, err := s.tx.hashSlot(s.info.readOnly)
		if err != nil || !keyed {
			return err
		}
		return s.redirectToLeader(slot, replica)
	}
	slot, keyed, err := commands.SlotOf(sl.args, sl.keys.Of(cmd, sl.args))
	switch {
	case cmd.Name == "sunsubscribe": // a client may always cancel its subscriptions on this node
		return nil
	case err != nil:
		return redirection{err}
	case !keyed:
		return nil
	}
	return s.redirectToLeader(slot, replicaServes(cmd, s.info.readOnly))
}

// replicaServes reports whether any replica of the hash slot may serve a command. This is true for commands on shard channels, whose
// messages reach all nodes, and for reads after READONLY.
func replicaServes(cmd *commands.Command, readOnly bool) bool {
	return cmd.Flags&commands.PubSub != 0 || cmd.Class == commands.Read && readOnly
}

// redirectToLeader returns the redirection to the leader of a hash slot. It returns nil if this node is the leader, or if replica is
// true and this node is a replica.
func (s *Session) redirectToLeader(slot uint16, replica bool) error {
	t := s.server.node.Cluster().Topology()
	if s.tls {
		t = t.ForTLS()
	}
	p := t.Owner(slot)
	if p == nil {
		return redirection{commands.ErrSlotNotServed}
	}
	if p.Leader == t.Self || replica && p.Replica(t.Self) != nil {
		return nil
	}
	if leader := t.LeaderOf(p); leader != nil {
		return redirection{commands.ErrMoved(slot, leader)}
	}
	if n := t.Node(p.Leader); n != nil && n.State != commands.NodeRemoved {
		return redirection{commands.ErrLeaderAddress}
	}
	return redirection{commands.ErrClusterDown}
}

// refusedInCluster returns an error if the command is unsupported when clients are redirected to leaders.
func (s *Session) refusedInCluster(cmd *commands.Command, args [][]byte) error {
	if !s.redirects() {
		return nil
	}
	return cmd.RefusedInCluster(args)
}
