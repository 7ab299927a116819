package resp

import "github.com/millrace-io/millrace/commands"

// redirection is the answer to a command that another node has to serve, or that no node can
// serve at the moment. The command was not run. EXEC returns it as it is, not as EXECABORT.
type redirection struct{ error }

// redirects reports whether clients are redirected to the leaders of slots. Where any node
// serves all commands this costs only the check of an option.
func (s *Session) redirects() bool {
	return s.server.options.Redirect && s.server.node.Cluster() != nil
}

// followsRedirects reports whether this client is redirected. A client from within the process acts for one that can't follow a
// redirection, such as a browser. The node forwards its commands, as with routing proxy.
func (s *Session) followsRedirects() bool { return s.redirects() && !s.inside && !s.info.proxy }

// redirected returns where a command has to go instead, or why it can't be served; nil if it
// can be served here. In a transaction EXEC stands for the keys of all queued commands.
func (s *Session) redirected(cmd *commands.Command, sl *slot) error {
	if !s.followsRedirects() {
		return nil
	}
	if cmd.Class == commands.Transact {
		return s.redirectedExec()
	}
	slot, keyed, err := commands.SlotOf(sl.args, sl.keys.Of(cmd, sl.args))
	switch {
	case cmd.Name == "sunsubscribe": // a client may always end a subscription that it has here
		return nil
	case err != nil:
		return redirection{err}
	case !keyed:
		return nil
	}
	return s.away(slot, s.replicaServes(cmd))
}

// redirectedExec is redirected for a whole transaction.
func (s *Session) redirectedExec() error {
	if s.tx == nil {
		return nil
	}
	slot, keyed, replica := uint16(0), false, true
	for _, q := range s.tx.queue {
		at, found, err := commands.SlotOf(q.args, q.keys.Of(q.command, q.args))
		switch {
		case err != nil || found && keyed && at != slot:
			return redirection{commands.ErrCrossSlot}
		case found:
			slot, keyed = at, true
			replica = replica && s.replicaServes(q.command)
		}
	}
	if !keyed {
		return nil
	}
	return s.away(slot, replica)
}

// replicaServes reports whether any replica of the slot may serve a command. That is so for
// commands on shard channels, whose messages reach all nodes, and for reads after READONLY.
func (s *Session) replicaServes(cmd *commands.Command) bool {
	return cmd.Flags&commands.PubSub != 0 || cmd.Class == commands.Read && s.info.readOnly
}

// away returns the redirection to the leader of a slot. It is nil when this node serves the
// slot: as its leader or, if replica is true, as a replica.
func (s *Session) away(slot uint16, replica bool) error {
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
	leader := t.LeaderOf(p)
	if leader == nil {
		return redirection{commands.ErrClusterDown}
	}
	return redirection{commands.ErrMoved(slot, leader)}
}

// refusedInCluster returns why a command can't be run at all where clients are redirected to
// the leaders.
func (s *Session) refusedInCluster(cmd *commands.Command, args [][]byte) error {
	if !s.redirects() {
		return nil
	}
	return cmd.RefusedInCluster(args)
}
