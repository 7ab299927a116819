package membership

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/front/overview"
)

// OverviewWithin is how long other nodes may take to report about themselves.
const OverviewWithin = 500 * time.Millisecond

// Describe fills in the nodes and the leaders. The other nodes are asked at the same time, and have so long to answer; 0: they
// are not asked.
func (m *Membership) Describe(r *overview.Report, within time.Duration) {
	ctx, cancel := context.WithTimeout(m.below, within)
	defer cancel()
	t := m.Topology()
	nodes := make([]overview.Node, len(t.Nodes))
	var asked sync.WaitGroup
	for i := range t.Nodes {
		asked.Go(func() { nodes[i] = m.overviewOf(ctx, t, &t.Nodes[i]) })
	}
	asked.Wait()
	for _, self := range []bool{true, false} {
		for i := range nodes {
			if nodes[i].Self == self && nodes[i].State != commands.NodeRemoved.String() {
				r.Nodes = append(r.Nodes, nodes[i])
			}
		}
	}
	for i := range t.Partitions {
		part := &t.Partitions[i]
		l := overview.Leader{Partition: part.Number, Behind: map[string]uint64{}, Bytes: part.Bytes, Gives: (*overview.Handover)(part.Gives),
			Moves: (*overview.ReplicaMove)(part.Moves), Everywhere: part.Nodes == nil, Pinned: part.Pinned, Unsplit: part.Unsplit}
		if part.Nodes != nil && !part.Pinned {
			l.Wanted = m.o.Live.Config().ReplicasIn(m.Spreads())
		}
		for _, slots := range part.Slots {
			l.Slots = slots.String()
		}
		if part.Leader != 0 {
			l.Node = part.Leader.String()
		}
		for _, replica := range part.Replicas {
			if replica.Voter {
				l.Voters = append(l.Voters, replica.Node.String())
			}
			if replica.Lag >= 0 {
				l.Behind[replica.Node.String()] = uint64(replica.Lag)
			}
		}
		r.Leaders = append(r.Leaders, l)
	}
	r.Meta = m.metaLeader()
}

// metaLeader returns what the last poll has told of the group that knows the nodes.
func (m *Membership) metaLeader() overview.Leader {
	l := overview.Leader{Behind: map[string]uint64{}}
	polled := m.polled.Load()
	if polled == nil {
		return l
	}
	for i := range polled.Nodes {
		n, id := &polled.Nodes[i], commands.NodeID(polled.Nodes[i].ID).String()
		r := n.Replicas[0] // the meta group is the first
		if r.Leads {
			l.Node = id
		}
		if r.Voter {
			l.Voters = append(l.Voters, id)
		}
		if n.Answered {
			l.Behind[id] = r.Behind
		}
	}
	return l
}

// overviewOf returns what is known of a node. One that is down or starts, or runs version 0.1.0, tells nothing itself.
func (m *Membership) overviewOf(ctx context.Context, t *commands.Topology, n *commands.ClusterNode) (o overview.Node) {
	switch {
	case n.ID == t.Self:
		o = m.o.Overview()
	case mayAnswer(n):
		if b, err := m.AskOverview(ctx, uint64(n.ID)); err == nil {
			_ = json.Unmarshal(b, &o) // what can't be read is not known
		}
	}
	o.ID, o.Addr, o.Self, o.State, o.Version = n.ID.String(), n.Client.String(), n.ID == t.Self, n.State.String(), n.Version
	if n.State == commands.NodeDown {
		o.Since = n.Heard
	}
	return o
}

// AskHistory implements recorder.Cluster.
func (m *Membership) AskHistory(ctx context.Context, question []byte) (answers [][]byte) {
	t := m.Topology()
	found := make([][]byte, len(t.Nodes))
	var asked sync.WaitGroup
	for i := range t.Nodes {
		if n := &t.Nodes[i]; n.ID != t.Self && mayAnswer(n) {
			asked.Go(func() { found[i], _ = m.Cluster.AskHistory(ctx, uint64(n.ID), question) }) // a node that can't answer is missing
		}
	}
	asked.Wait()
	return slices.DeleteFunc(found, func(answer []byte) bool { return answer == nil })
}

// errNotServing answers other nodes as long as the parts of this one may not be there.
var errNotServing = errors.New("the node is starting, or stops")

// mayAnswer reports whether it is worth asking a node.
func mayAnswer(n *commands.ClusterNode) bool {
	return n.State != commands.NodeDown && n.State != commands.NodeRemoved
}

// tellHistory answers another node.
func (m *Membership) tellHistory(question []byte) ([]byte, error) {
	if !m.o.Serves() {
		return nil, errNotServing
	}
	return m.o.History(question)
}

// TellOverview answers another node.
func (m *Membership) TellOverview() ([]byte, error) {
	if !m.o.Serves() {
		return nil, errNotServing
	}
	return json.Marshal(m.o.Overview())
}
