package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// statusWithin is how long a node may take to answer with its progress.
const statusWithin = 500 * time.Millisecond

// Status is the cluster as this node sees it.
type Status struct {
	Cluster string
	Version uint64 // of the meta group's state
	Nodes   []NodeStatus
	Groups  []GroupStatus // sorted by number: the meta group, then the partitions
}

// NodeStatus is the status of one node.
type NodeStatus struct {
	meta.Node
	Self   bool
	Linked bool      // the link to the node is up; true for this node
	Since  time.Time // when Linked last changed
	// Answered is set if the node sent its progress in time.
	Answered bool
	Replicas []ReplicaStatus // in the order of Status.Groups
	Program  Program
	Load     Load   // zero if the node has not answered
	Level    uint32 // the lowest log feature level of its replicas; 0 if the node has not answered
}

// ReplicaStatus is a node's replica of a group.
type ReplicaStatus struct {
	Group         uint32
	Member, Voter bool
	Leads         bool
	Applied       uint64
	// Behind is how many entries of the leader's log the replica has not applied yet.
	Behind uint64
	Has    bool // the node has reported this replica
	Stats  *ReplicaStats
}

// GroupStatus is the status of one Raft group.
type GroupStatus struct {
	Number uint32
	Leader uint64 // 0 if unknown
	Term   uint64
	Last   uint64 // the last index of the leader's log; if that is not known, the highest of any node
	// Members is the committed configuration as reported by the leader, or nil without a report.
	Members []replication.Member
	Stats   ReplicaStats // from the leader, or else from the replica with the longest log
}

// Status asks all nodes at the same time for their progress.
func (c *Cluster) Status(ctx context.Context) Status {
	ctx, cancel := context.WithTimeout(ctx, statusWithin)
	defer cancel()
	s := c.Meta.State()
	nodes := s.Nodes()
	answers := syncx.Map(nodes, func(n meta.Node) (list []Progress) {
		if c.Links.get(n.ID).up {
			list, _ = c.progress(ctx, n.ID) // on error the list stays nil, and the node counts as not having answered
		}
		return list
	})
	out := Status{Cluster: s.Cluster(), Version: s.Version()}
	numbers := []uint32{metaGroup}
	for _, p := range s.Layout() {
		numbers = append(numbers, p.Number+1)
	}
	for _, g := range c.Groups.groups()[1:] {
		if !s.Begun() {
			numbers = append(numbers, g.number)
		}
	}
	for _, number := range numbers {
		out.Groups = append(out.Groups, groupStatus(number, c.Groups.group(number), nodes, answers))
	}
	for i, n := range nodes {
		l := c.Links.get(n.ID)
		st := NodeStatus{Node: n, Self: n.ID == c.o.Node, Linked: l.up, Since: l.since, Answered: answers[i] != nil,
			Program: c.Versions.program(s, n.ID), Level: lowestLevel(answers[i], s.Arranged())}
		if p, _ := of(answers[i], metaGroup); p.Load != nil {
			st.Load = *p.Load
		}
		for at, number := range numbers {
			st.Replicas = append(st.Replicas, replicaStatus(c.Groups.group(number), c.o.Node, n.ID, answers[i], &out.Groups[at]))
		}
		out.Nodes = append(out.Nodes, st)
	}
	return out
}

// lowestLevel returns the lowest log feature level of a node's replicas. Version 0.1.0 reports none, and is at the first level. After
// resharding, a new replica that has applied nothing yet is ignored.
func lowestLevel(list []Progress, arranged bool) (lowest uint32) {
	for _, p := range list {
		if level := max(p.Level, feature.First); lowest == 0 || level < lowest && !arranged {
			lowest = level
		}
	}
	return lowest
}

// of returns a group's element of a node's response, which is sorted by group.
func of(list []Progress, group uint32) (Progress, bool) {
	at, found := slices.BinarySearchFunc(list, group, func(p Progress, group uint32) int { return cmp.Compare(p.Group, group) })
	if !found {
		return Progress{}, false
	}
	return list[at], true
}

// groupStatus combines the nodes' reports on a group. g is the local replica, or nil.
func groupStatus(number uint32, g *group, nodes []meta.Node, answers [][]Progress) GroupStatus {
	st := GroupStatus{Number: number}
	if g != nil {
		if node, term, known := g.Leader(); known { // a removed replica may know a stale leader, which a higher term overrides
			st.Leader, st.Term = node, term
		}
	}
	for _, list := range answers {
		if p, ok := of(list, number); ok {
			if p.Last >= st.Last && p.Stats != nil {
				st.Stats = *p.Stats
			}
			st.Last = max(st.Last, p.Last)
			if p.Leader != 0 && p.Term > st.Term {
				st.Leader, st.Term = p.Leader, p.Term
			}
		}
	}
	if at := slices.IndexFunc(nodes, func(n meta.Node) bool { return n.ID == st.Leader }); at >= 0 {
		if p, ok := of(answers[at], number); ok {
			st.Last, st.Members = p.Last, p.Members
			if p.Stats != nil {
				st.Stats = *p.Stats
			}
		}
	}
	return st
}

func replicaStatus(g *group, self, node uint64, answer []Progress, in *GroupStatus) ReplicaStatus {
	st := ReplicaStatus{Group: in.Number, Leads: in.Leader == node}
	list := in.Members
	if g != nil && (list == nil || slices.ContainsFunc(list, func(m replication.Member) bool { return m.Node == self })) {
		list, _ = g.Members() // on error the group has stopped, and the list is empty
	}
	for _, m := range list {
		if m.Node == node {
			st.Member, st.Voter = true, m.Voter
		}
	}
	if p, ok := of(answer, in.Number); ok {
		st.Has, st.Applied, st.Stats = true, p.Applied, p.Stats
		st.Behind = in.Last - min(in.Last, p.Applied)
	}
	return st
}

// Group returns the index of a group in Groups and in the Replicas of each node, -1 if there is no such group.
func (s *Status) Group(number uint32) int {
	at, found := slices.BinarySearchFunc(s.Groups, number, func(g GroupStatus, number uint32) int { return cmp.Compare(g.Number, number) })
	if !found {
		return -1
	}
	return at
}
