package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// The meta group and partition 0 have a replica on every node. If all of them voted, the quorum would grow with the cluster. So the
// leader of the meta group records which nodes are permanent learners of these two groups, and each group's leader demotes them.

const (
	// learnersSetting holds the IDs of the permanent learners, separated by commas.
	learnersSetting = "learners"
	// voterLimitSetting is set in clusters that limit their voters by default.
	voterLimitSetting = "limits-voters"
	// replaceVoterAfter is how long a voter may be down, or may take to catch up, before a learner takes its place.
	replaceVoterAfter = time.Minute
	// retryPromotionAfter is how long other learners are preferred to one that did not catch up.
	retryPromotionAfter = 10 * time.Minute
)

// Learners returns the nodes that replicate the meta group and partition 0 without a vote.
func Learners(s *meta.State) (ids []uint64) {
	list, _ := s.Setting(learnersSetting)
	for text := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		if id, err := meta.ParseID(text); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// LearnersOf returns the permanent learners of a partition.
func LearnersOf(s *meta.State, partition uint32) []uint64 {
	if partition != 0 {
		return nil
	}
	return Learners(s)
}

// learners returns the permanent learners of the group.
func (g *group) learners(s *meta.State) []uint64 { return learnersOfGroup(s, g.number) }

func learnersOfGroup(s *meta.State, group uint32) []uint64 {
	if group == metaGroup {
		return Learners(s)
	}
	return LearnersOf(s, group-1)
}

// LimitsVoters reports whether the cluster limits its voters by default. A cluster created by an earlier version does not.
func (m *Meta) LimitsVoters() bool {
	_, set := m.State().Setting(voterLimitSetting)
	return set
}

// candidate is a node that could be a voter.
type candidate struct {
	meta.Node
	zone    string // empty if the node is its own zone
	fit     bool   // it is up, or it is a voter that has been down only briefly
	pinned  bool   // an operator has chosen it to lead partition 0
	learner bool   // it is a permanent learner now
}

// chooseLearners selects limit voters, and returns the other candidates. It spreads the voters over the zones, and otherwise changes as
// little as possible.
func chooseLearners(rest []candidate, limit int) []candidate {
	inZone := map[string]int{}
	for range min(limit, len(rest)) {
		best := slices.MinFunc(rest, func(a, b candidate) int {
			if !a.fit && !b.fit {
				return cmp.Or(prefer(!a.learner, !b.learner), cmp.Compare(a.Order, b.Order))
			}
			return cmp.Or(prefer(a.fit, b.fit), prefer(a.pinned, b.pinned), cmp.Compare(inZone[a.zone], inZone[b.zone]),
				prefer(!a.learner, !b.learner), cmp.Compare(a.Order, b.Order))
		})
		if best.zone != "" {
			inZone[best.zone]++
		}
		rest = slices.DeleteFunc(rest, func(c candidate) bool { return c.ID == best.ID })
	}
	return rest
}

// prefer orders true before false.
func prefer(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// updateLearners records the permanent learners in g, the meta group.
func (r *reconciler) updateLearners(ctx context.Context, g *group, state *meta.State) {
	var ids []string
	if limit := r.c.o.Host.MaxVoters(); limit > 0 {
		for _, c := range chooseLearners(r.candidates(g, state), limit) {
			ids = append(ids, meta.FormatID(c.ID))
		}
	}
	list := strings.Join(ids, ",")
	if current, _ := state.Setting(learnersSetting); list != current {
		r.c.Meta.try(ctx, meta.CmdSet, learnersSetting, list)
	}
}

// candidates describes the nodes that are not leaving.
func (r *reconciler) candidates(g *group, state *meta.State) (all []candidate) {
	learners := Learners(state)
	pinned, _ := state.Setting(leaderSetting(0))
	for _, n := range state.Nodes() {
		if n.Phase == meta.Leaving {
			continue
		}
		l := r.c.Links.get(n.ID)
		if n.ID == r.c.o.Node {
			l.zone = r.c.o.Zone
		}
		c := candidate{Node: n, zone: l.zone, pinned: pinned == meta.FormatID(n.ID), learner: slices.Contains(learners, n.ID)}
		known := l.up && !l.stopping && !r.c.Versions.unasked(n.ID) // the node's zone arrives with its version
		switch {
		case n.Phase == meta.Member && g.promotions.stalled(&c, r.votes(n.ID), time.Now()):
		case c.learner:
			c.fit = known && n.Phase == meta.Member
		case n.Phase == meta.Joining:
			c.fit = known
		default:
			c.fit = l.up || min(time.Since(l.since), time.Since(g.ledSince)) < replaceVoterAfter
		}
		all = append(all, c)
	}
	return all
}

// votes reports whether a node is a voter in the meta group and in partition 0.
func (r *reconciler) votes(node uint64) bool {
	return !slices.ContainsFunc(r.c.Groups.groups(), func(g *group) bool {
		return g.number <= metaGroup+1 && !slices.Contains(g.CommittedMembers(), replication.Member{Node: node, Voter: true})
	})
}

// promotions holds the time since which each chosen voter has been waiting for its promotion.
type promotions map[uint64]time.Time

// stalled reports whether the candidate was recently chosen as a voter and did not catch up, for example because its disk is full.
func (p promotions) stalled(c *candidate, votes bool, now time.Time) bool {
	maps.DeleteFunc(p, func(node uint64, since time.Time) bool {
		return node == c.ID && votes || now.Sub(since) > retryPromotionAfter
	})
	since, waits := p[c.ID]
	if !waits && !votes && !c.learner {
		p[c.ID] = now
	}
	return waits && now.Sub(since) > replaceVoterAfter
}
