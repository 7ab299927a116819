package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/server/cluster/meta"
)

// Each word is a node: its zone or "-", then L for a learner, U if it is unfit, and P if it is pinned.
func TestChooseLearners(t *testing.T) {
	for _, row := range []struct {
		name, nodes string
		want        []uint64
	}{
		{"a small cluster has none", "- -U -L", nil},
		{"the newest nodes", "- - - - - - -", []uint64{6, 7}},
		{"a learner stays one", "-L - - - - -", []uint64{1}},
		{"a lost voter is replaced", "- -U - - - -L", []uint64{2}},
		{"but not by a lost learner", "bLU aU a a a a", []uint64{1}},
		{"the pinned leader votes", "- - - - - -LP", []uint64{5}},
		{"no zone has a quorum", "a a a b b bL cL", []uint64{3, 6}},
		{"balanced zones stay", "aL a b b c c", []uint64{1}},
	} {
		var all []candidate
		for i, word := range strings.Fields(row.nodes) {
			all = append(all, candidate{
				Node: meta.Node{ID: uint64(i + 1), Order: uint32(i + 1)}, zone: strings.Trim(word[:1], "-"),
				fit: !strings.Contains(word, "U"), pinned: strings.Contains(word, "P"), learner: strings.Contains(word, "L"),
			})
		}
		var got []uint64
		for _, c := range chooseLearners(all, 5) {
			got = append(got, c.ID)
		}
		if !slices.Equal(got, row.want) {
			t.Errorf("%s: learners %v, want %v", row.name, got, row.want)
		}
	}
}

func TestStepsWithPermanentLearners(t *testing.T) {
	for _, row := range []struct {
		name                  string
		members               []member
		learner, down, behind uint64
		want                  step // of node 1, which leads
	}{
		{"is added", config(2, 0), 3, 0, 0, step{addLearner, 3}},
		{"is not promoted", config(2, 1), 3, 0, 0, step{}},
		{"is demoted", config(3, 0), 3, 0, 0, step{demote, 3}},
		{"is demoted while it is down", config(3, 0), 3, 3, 0, step{demote, 3}},
		{"votes while the quorum needs it", config(3, 0), 3, 2, 0, step{}},
		{"votes until its replacement does", config(2, 1), 2, 0, 3, step{}},
		{"transfers leadership first", config(3, 0), 1, 0, 0, step{transfer, 2}},
	} {
		never := func(uint64) bool { return false }
		s := situation{
			self: 1, members: row.members, wanted: []uint64{1, 2, 3}, learners: []uint64{row.learner}, gone: never, held: never,
			up: func(node uint64) bool { return node != row.down }, caughtUp: func(node uint64) bool { return node != row.behind },
		}
		if got := s.next(); got != row.want {
			t.Errorf("a learner %s: %v, want %v", row.name, got, row.want)
		}
	}
}

func TestLearnerThatCannotCatchUpIsPassedOver(t *testing.T) {
	p, start := promotions{}, time.Now()
	for _, row := range []struct {
		minute                  time.Duration
		learner, votes, stalled bool
	}{{0, true, false, false}, {2, false, false, false}, {4, false, false, true}, {5, true, false, true}, {13, false, false, false}, {15, false, true, false}} {
		if got := p.stalled(&candidate{learner: row.learner}, row.votes, start.Add(row.minute*time.Minute)); got != row.stalled {
			t.Errorf("minute %d: stalled is %v", row.minute, got)
		}
	}
}
