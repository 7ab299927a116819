package console

import (
	"testing"

	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestSplitAndMergeAreOfferedOnlyWhereTheyCanWork(t *testing.T) {
	for _, row := range []struct {
		name           string
		state          func(*nodes)
		splits, merges bool
	}{
		{"a cluster", func(*nodes) {}, true, true},
		{"a primary", func(n *nodes) { n.Nodes[0].Archive.Role = "leads" }, true, true},
		{"a standby", func(n *nodes) { n.Nodes[0].Archive.Role = "follows" }, false, false},
		{"no quorum", func(n *nodes) { n.Findings = []overview.Finding{{Kind: overview.Leaderless}} }, false, false},
		{"a standalone node", func(n *nodes) { n.Standalone = true }, false, false},
		{"no other partition has slots", func(n *nodes) { n.Leaders[0].Slots = "" }, true, false},
		{"the partition has no slots", func(n *nodes) { n.Leaders[1].Slots = "" }, false, false},
		{"no permission to split", func(n *nodes) { n.maySplit = false }, false, true},
		{"no permission to merge", func(n *nodes) { n.mayMerge = false }, true, false},
	} {
		leaders := []overview.Leader{{Slots: "0-99"}, {Partition: 1, Slots: "100-16383"}}
		n := &nodes{Report: &overview.Report{Nodes: make([]overview.Node, 1), Leaders: leaders}, maySplit: true, mayMerge: true}
		row.state(n)
		if splits, merges := n.Splits(leaders[1]), n.Merges(leaders[1]); splits != row.splits || merges != row.merges {
			t.Errorf("%s: split %v, merge %v", row.name, splits, merges)
		}
	}
}
