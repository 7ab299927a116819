package replication

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// AddLearner adds a non-voting replica on a node. It blocks until the change is committed.
func (p *Partition) AddLearner(node uint64) error {
	err := p.changeMember("add a replica on", node, func(id raft.ServerID) raft.Future {
		return p.group.raft.AddNonvoter(id, raft.ServerAddress(id), 0, 0)
	})
	if err == nil {
		p.group.announceTo(node)
	}
	return err
}

// Promote makes a node's replica a voter. It blocks until the change is committed.
func (p *Partition) Promote(node uint64) error {
	return p.changeMember("promote", node, func(id raft.ServerID) raft.Future {
		p.term.alone.Store(false) // cleared first: with a second voter, this replica's state alone is not authoritative
		return p.group.raft.AddVoter(id, raft.ServerAddress(id), 0, 0)
	})
}

// Demote makes another node's replica a learner. It blocks until the change is committed.
func (p *Partition) Demote(node uint64) error {
	return p.changeMember("demote", node, func(id raft.ServerID) raft.Future { return p.group.raft.DemoteVoter(id, 0, 0) })
}

// Remove removes a node's replica from the partition. It blocks until the change is committed. A leader that removes itself steps
// down.
func (p *Partition) Remove(node uint64) error {
	return p.changeMember("remove", node, func(id raft.ServerID) raft.Future { return p.group.raft.RemoveServer(id, 0, 0) })
}

// changeMember runs one membership change at a time, unless the log is out of space.
func (p *Partition) changeMember(what string, node uint64, begin func(raft.ServerID) raft.Future) error {
	p.group.changing.Lock()
	defer p.group.changing.Unlock()
	err := p.Refuse(0)
	if err == nil {
		err = p.group.await(begin(ServerID(node)))
		p.shim.AwaitReload()
	}
	if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipLost) {
		err = ErrNotLeader
	}
	if err != nil {
		err = fmt.Errorf("partition %s: %s node %016x: %w", p.ID, what, node, err)
	}
	if errors.Is(err, ErrStopped) {
		return err // the change may still take effect
	}
	return errors.Join(err, p.group.countVoters())
}
