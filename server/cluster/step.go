package cluster

import "slices"

// action is what a group's leader does to its Raft configuration.
type action uint8

const (
	nothing action = iota
	addLearner
	promote
	demote
	remove
	transfer // transfer leadership to the node
)

func (a action) String() string {
	return [...]string{"nothing", "add learner", "promote", "demote", "remove", "transfer leadership"}[a]
}

// step is an action and the node that it applies to.
type step struct {
	do   action
	node uint64
}

// member is a node in a group's Raft configuration.
type member struct {
	node  uint64
	voter bool
}

// situation is the input from which a group's leader chooses the next membership or leadership change.
type situation struct {
	self     uint64   // the leader
	members  []member // Raft's configuration
	wanted   []uint64 // the nodes that should have a replica, according to the meta group
	learners []uint64 // those of wanted that should not vote
	// gone reports whether a node is leaving, was removed, or is to give up its replica. A member that is neither wanted nor
	// gone is not yet known to this node's meta state, and is left alone.
	gone func(node uint64) bool
	up   func(node uint64) bool
	// faulty reports whether a node cannot be part of a quorum, even if it is up. It may be nil.
	faulty func(node uint64) bool
	// best are the nodes that are most fit to lead.
	best []uint64
	// caughtUp reports whether a learner may become a voter.
	caughtUp func(node uint64) bool
	// held reports whether a leaving node must stay until its clients have their replies.
	held func(node uint64) bool
	// listens reports whether a member that is gone must still receive the log, as a learner. It may be nil.
	listens func(node uint64) bool
	// moves is set if departing members must stay until all wanted nodes are voters, so that redundancy never drops.
	moves bool
	// preferred is the node that should lead, 0 for any.
	preferred uint64
}

// next returns the next step towards the configuration in the meta group. It adds new members before it removes live ones. No step
// leaves a group without a quorum of live voters.
func (s *situation) next() step {
	complete := !slices.ContainsFunc(s.wanted, func(node uint64) bool { return s.shouldVote(node) && !slices.Contains(s.members, member{node, true}) })
	arrived := !s.moves || complete
	for _, m := range s.members {
		if s.gone(m.node) && m.node != s.self && (!m.voter && !s.held(m.node) || !s.up(m.node) && (arrived || !m.voter)) && s.canRemove(m) {
			if st := s.dismiss(m); st.do != nothing {
				return st
			}
		}
	}
	for _, node := range s.wanted {
		if !s.has(node) && s.up(node) {
			return step{addLearner, node}
		}
	}
	for _, m := range s.members {
		if !m.voter && s.shouldVote(m.node) && s.works(m.node) && s.caughtUp(m.node) && s.canPromote() {
			return step{promote, m.node}
		}
	}
	if !arrived {
		return step{}
	}
	for _, m := range s.members {
		if m.voter && s.gone(m.node) && m.node != s.self && !s.held(m.node) && s.canRemove(m) {
			return s.dismiss(m)
		}
		if m.voter && slices.Contains(s.learners, m.node) && m.node != s.self && complete && s.canRemove(m) {
			return step{demote, m.node}
		}
	}
	return s.leadership()
}

// dismiss returns the step for a member that is gone.
func (s *situation) dismiss(m member) step {
	switch {
	case s.listens == nil || !s.listens(m.node):
		return step{remove, m.node}
	case m.voter:
		return step{demote, m.node}
	}
	return step{}
}

// leadership returns the step that moves leadership: away from a leader that leaves or becomes a learner, or to the
// preferred node.
func (s *situation) leadership() step {
	if s.gone(s.self) || slices.Contains(s.learners, s.self) {
		if to := s.successor(); to != 0 {
			return step{transfer, to}
		}
		return step{}
	}
	if s.preferred != 0 && s.preferred != s.self && s.mayLead(s.preferred) {
		return step{transfer, s.preferred}
	}
	return step{}
}

// successor returns the node that takes over from a leader that leaves, 0 for none.
func (s *situation) successor() uint64 {
	if s.preferred != s.self && s.mayLead(s.preferred) {
		return s.preferred
	}
	for _, node := range s.best {
		if node != s.self && s.mayLead(node) {
			return node
		}
	}
	for _, m := range s.members {
		if m.node != s.self && s.mayLead(m.node) {
			return m.node
		}
	}
	return 0
}

func (s *situation) mayLead(node uint64) bool {
	return s.shouldVote(node) && s.works(node) && slices.Contains(s.members, member{node, true})
}

func (s *situation) works(node uint64) bool {
	return s.up(node) && (s.faulty == nil || !s.faulty(node))
}

func (s *situation) wants(node uint64) bool { return slices.Contains(s.wanted, node) }

func (s *situation) shouldVote(node uint64) bool {
	return s.wants(node) && !slices.Contains(s.learners, node)
}

func (s *situation) has(node uint64) bool {
	return slices.ContainsFunc(s.members, func(m member) bool { return m.node == node })
}

// canRemove reports whether the group keeps a live quorum without m. A learner has no vote.
func (s *situation) canRemove(m member) bool {
	if !m.voter {
		return true
	}
	voters, up := s.voters()
	voters--
	if s.works(m.node) {
		up--
	}
	return voters > 0 && up > voters/2
}

// canPromote reports whether the group has a live quorum after adding one live voter.
func (s *situation) canPromote() bool {
	voters, up := s.voters()
	return up+1 > (voters+1)/2
}

func (s *situation) voters() (all, up int) {
	for _, m := range s.members {
		if m.voter {
			all++
			if s.works(m.node) {
				up++
			}
		}
	}
	return all, up
}

// preferredLeader returns the node that leads a partition when leaders are balanced. Partitions are assigned round-robin to the wanted
// voters, sorted by ID.
func preferredLeader(partition uint32, members []member, wanted []uint64) uint64 {
	var voters []uint64
	for _, m := range members {
		if m.voter && slices.Contains(wanted, m.node) {
			voters = append(voters, m.node)
		}
	}
	if len(voters) == 0 {
		return 0
	}
	slices.Sort(voters)
	return voters[int(partition)%len(voters)]
}
