package partitions

import (
	"github.com/millrace-io/millrace/replication"
)

// Users are part of the state of partition 0, which every node has. So they are the same on all nodes, survive a restart, and are in
// every backup.

// usersChanged updates the node's copy of the users that an internal command has changed.
func (s *stateMachine) usersChanged(r *replication.Request) {
	if s.users.Follow(s.Commands.State(), r.Args) {
		s.enforceRights()
	}
}

// usersReplaced reloads all users after the state was replaced.
func (s *stateMachine) usersReplaced() {
	if s.users != nil {
		s.users.Replace(s.Commands.State())
		s.enforceRights()
	}
}

func (s *stateMachine) enforceRights() {
	s.front().EnforceRights()
	for _, a := range s.set.Forwarder.Clients() {
		a.UsersChanged()
	}
}
