package cluster

import (
	"testing"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// fixedGroup is a group with one configuration that is committed, and a newer one that is not.
type fixedGroup struct {
	Group
	committed, newest []replication.Member
}

func (g fixedGroup) Members() ([]replication.Member, error) { return g.newest, nil }
func (g fixedGroup) CommittedMembers() []replication.Member { return g.committed }

// A node has joined or left the cluster only when that is committed in every group.
func TestEverywhere(t *testing.T) {
	voter, learner := replication.Member{Node: 2, Voter: true}, replication.Member{Node: 2}
	with := func(m ...replication.Member) []replication.Member {
		return append([]replication.Member{{Node: 1, Voter: true}}, m...)
	}
	rows := []struct {
		name          string
		group         fixedGroup
		arrived, gone bool
	}{
		{"a voter", fixedGroup{committed: with(voter), newest: with(voter)}, true, false},
		{"a learner", fixedGroup{committed: with(learner), newest: with(learner)}, false, false},
		{"being promoted", fixedGroup{committed: with(learner), newest: with(voter)}, false, false},
		{"being removed", fixedGroup{committed: with(voter), newest: with()}, true, false},
		{"removed", fixedGroup{committed: with(), newest: with()}, false, true},
		{"nothing is known", fixedGroup{newest: with()}, false, false},
	}
	for _, row := range rows {
		c := &Cluster{}
		c.Meta, c.Groups, c.reconciler = &Meta{c: c}, &Groups{c: c}, &reconciler{c}
		c.Meta.state.Store(&meta.State{})
		c.Groups.Add(metaGroup, fixedGroup{committed: with(voter)})
		c.Groups.Add(1, row.group)
		if got := c.reconciler.hasJoinedEverywhere(2); got != row.arrived {
			t.Errorf("%s: arrived: %v", row.name, got)
		}
		if got := c.reconciler.hasLeft(1, 2); got != row.gone {
			t.Errorf("%s: gone: %v", row.name, got)
		}
	}
}
