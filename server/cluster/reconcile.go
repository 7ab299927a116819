package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

const (
	idlePace = time.Second            // how often a leader checks its group when nothing has changed
	busyPace = 100 * time.Millisecond // how often a leader checks its group while members join or leave
	// stableFor is how long a node must be connected, and a leader must have led, before leadership moves to balance leaders.
	stableFor = 3 * time.Second
	// afterTransfer is the minimum time between two leadership transfers. It doubles with each failure, maxDoublings times.
	afterTransfer = 10 * time.Second
	maxDoublings  = 5
	// leaveWithin is how long a leaving node that is up may take to answer its clients.
	leaveWithin = 15 * time.Second
)

// reconciler changes the members and the leader of the groups that this node leads to match the meta group's state. Its per-group
// state is in type group.
type reconciler struct {
	c *Cluster
}

// reconcile changes a group's Raft configuration to match the meta state, one step at a time, while this node leads the group.
func (r *reconciler) reconcile(ctx context.Context, g *group) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.wake:
		case <-timer.C:
		}
		pace := r.reconcileOnce(ctx, g)
		if pace == idlePace {
			pace -= syncx.SinceTick(time.Now(), pace) // so that one wake-up serves all groups
		}
		timer.Reset(pace)
	}
}

// reconcileOnce makes the next membership or leadership change that a group needs, if any, and returns the delay until the next check.
func (r *reconciler) reconcileOnce(ctx context.Context, g *group) time.Duration {
	state := r.c.Meta.State()
	if !r.leads(g) || r.c.stopping.Load() || r.evict(ctx, g, state) {
		return idlePace
	}
	if !r.c.ready.Load() {
		r.resign(g)
		return idlePace
	}
	if level := LevelOf(state); g.Level() < level {
		if err := g.Raise(level); err != nil {
			return idlePace
		}
	}
	if g.number == metaGroup {
		r.updateLearners(ctx, g, state)
		state = r.c.Meta.State()
	}
	if g.awaitsPlacement(state) {
		return idlePace
	}
	s, err := r.situation(ctx, g, state)
	if err != nil {
		return idlePace
	}
	st := s.next()
	if st.do == nothing {
		return r.maintain(ctx, g, s, state)
	}
	if state.Arranged() && st.do != transfer { // do not change members based on a stale placement, which could undo a newer one
		if now, err := r.c.Meta.Current(ctx); err != nil || now.LastOperation() != state.LastOperation() {
			return busyPace
		}
	}
	if st.do == transfer {
		return r.move(ctx, g, st.node, s.gone(r.c.o.Node))
	}
	if err := g.applyStep(st); err != nil {
		r.c.o.Logger.Warn("Raft membership change failed",
			"code", "cluster-change-failed", "partition", g.id(), "step", st.do.String(), "node", meta.FormatID(st.node), "err", err)
		return idlePace
	}
	r.c.o.Logger.Info("Raft membership changed", "partition", g.id(), "step", st.do.String(), "node", meta.FormatID(st.node))
	return 0
}

// resign transfers the leadership of a partition that this node has led for stableFor without becoming ready. A node that restarts
// after it has left the meta group never gets that group's state, and so could never complete its own removal from the partition.
func (r *reconciler) resign(g *group) {
	now := time.Now()
	if g.number == metaGroup || now.Sub(g.ledSince) < stableFor || now.Before(g.transfers) || !r.hasSuccessor(g) {
		return
	}
	g.transfers = now.Add(stableFor)
	if err := g.TransferTo(0); err == nil { // on failure it is retried later
		r.c.o.Logger.Info("transferred leadership because this node is not ready", "partition", g.id())
	}
}

func (g *group) applyStep(st step) error {
	switch st.do {
	case addLearner:
		return g.AddLearner(st.node)
	case promote:
		return g.Promote(st.node)
	case demote:
		return g.Demote(st.node)
	default:
		return g.Remove(st.node)
	}
}

// leads reports whether this node leads the group, and records when its term began.
func (r *reconciler) leads(g *group) bool {
	node, term, known := g.Leader()
	if !known || node != r.c.o.Node {
		g.term = 0
		clear(g.catchUps)
		return false
	}
	if g.term != term {
		g.term, g.ledSince = term, time.Now()
	}
	return true
}

// situation gathers what the group's leader needs to choose the next membership or leadership change.
func (r *reconciler) situation(ctx context.Context, g *group, state *meta.State) (*situation, error) {
	members, err := members(g)
	if err != nil {
		return nil, err
	}
	s := &situation{self: r.c.o.Node, members: members, wanted: wanted(state), learners: g.learners(state)}
	s.up = func(node uint64) bool { return r.c.Links.get(node).up }
	s.faulty = func(node uint64) bool { return !r.c.Monitor.Works(node) }
	s.best = r.c.Monitor.Assessment().Best(r.eligible(g, state))
	s.caughtUp = func(node uint64) bool { return r.caughtUp(ctx, g, node) }
	s.gone = func(node uint64) bool {
		n, there := state.Node(node)
		return there && n.Phase == meta.Leaving || state.Removed(node)
	}
	s.held = func(node uint64) bool { return r.c.Links.held(state, node) }
	if g.number == metaGroup { // a node that leads a partition needs the current placement to change its members
		s.listens = func(node uint64) bool { return !state.Removed(node) && !r.hasLeftAllPartitions(ctx, state, node) }
	}
	if p, there := state.Partition(g.number - 1); there && p.Nodes != nil {
		r.placed(ctx, s, g, state, &p)
	}
	s.preferred = r.chosen(g, s, state)
	return s, nil
}

func wanted(state *meta.State) (ids []uint64) {
	for _, n := range state.Nodes() {
		if n.Phase != meta.Leaving {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func members(g *group) ([]member, error) {
	list, err := g.Members()
	if err != nil {
		return nil, err
	}
	out := make([]member, len(list))
	for i, m := range list {
		out[i] = member{m.Node, m.Voter}
	}
	return out, nil
}

// held reports whether a leaving node must stay in the group because its clients still wait for replies, which come from that node's
// own replicas.
func (ls *Links) held(state *meta.State, node uint64) bool {
	n, ok := state.Node(node)
	if !ok || n.Phase != meta.Leaving || !ls.c.Monitor.Works(node) {
		return false
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := ls.linkLocked(node)
	if l.leaving.IsZero() {
		l.leaving = time.Now()
	}
	return l.up && !l.drained && time.Since(l.leaving) < leaveWithin
}

// steady reports whether leadership may be moved to a node to spread the leaders.
func (r *reconciler) steady(g *group, to uint64) bool {
	if to == 0 || to == r.c.o.Node {
		return to != 0
	}
	now := time.Now()
	l := r.c.Links.get(to)
	return now.Sub(l.since) >= stableFor && now.Sub(g.ledSince) >= stableFor && now.After(g.transfers)
}

// move transfers leadership to a node. Unless must is set, it does so only if the node has applied nearly all of the log, because
// writes would stall while the node catches up.
func (r *reconciler) move(ctx context.Context, g *group, to uint64, must bool) time.Duration {
	if !must && !r.isClose(ctx, g, to) {
		return idlePace
	}
	r.transfer(g, to, "placement")
	return idlePace
}

// transfer moves leadership to a node, and reports whether this node no longer leads.
func (r *reconciler) transfer(g *group, to uint64, reason string) bool {
	err := g.TransferTo(to)
	switch {
	case err == nil:
		g.failures = 0
		r.c.o.Logger.Info("transferred partition leadership", "partition", g.id(), "to", meta.FormatID(to), "reason", reason)
	case errors.Is(err, replication.ErrTransferFailed): // it was not attempted
		return false
	default:
		g.failures++
		r.c.o.Logger.Warn("leadership transfer failed", "code", "raft-transfer-failed", "partition", g.id(), "to", meta.FormatID(to), "err", err)
	}
	g.transfers = time.Now().Add(afterTransfer << min(g.failures, maxDoublings))
	return err == nil
}

// maintain runs when a group needs no membership change, and returns the delay until the next check. For the meta group it records the
// nodes' versions, raises the log feature level when due, and records which nodes have joined or left all groups.
func (r *reconciler) maintain(ctx context.Context, g *group, s *situation, state *meta.State) time.Duration {
	pace := idlePace
	if slices.ContainsFunc(s.members, func(m member) bool { return m.voter != s.shouldVote(m.node) || !s.wants(m.node) }) {
		pace = busyPace
	}
	if g.number != metaGroup {
		return pace
	}
	r.c.Versions.rememberPrograms(ctx, state)
	r.c.Versions.risesIn.Store(int64(g.rise.advance(ctx, r.c, g.ledSince)))
	for _, n := range state.Nodes() {
		if n.Phase == meta.Member {
			continue
		}
		pace = busyPace
		if n.Phase == meta.Joining && r.hasJoinedEverywhere(n.ID) && r.learnerIsClose(ctx, state, n.ID) {
			r.c.Meta.try(ctx, meta.CmdMember, meta.FormatID(n.ID))
		}
		if n.Phase == meta.Leaving && r.hasLeft(metaGroup, n.ID) && r.hasLeftAllPartitions(ctx, state, n.ID) {
			r.c.Meta.try(ctx, meta.CmdForget, meta.FormatID(n.ID))
		}
	}
	return pace
}

// learnerIsClose reports whether a node has nearly caught up in each group of which it is a permanent learner.
func (r *reconciler) learnerIsClose(ctx context.Context, state *meta.State, node uint64) bool {
	return !slices.ContainsFunc(r.c.Groups.groups(), func(g *group) bool {
		return slices.Contains(g.learners(state), node) && !r.isClose(ctx, g, node)
	})
}

// hasJoinedEverywhere reports whether a node is a voter or a permanent learner in every group that spans all nodes. It uses committed
// configurations, which survive any failure, so an operator may then remove other nodes. The result may be stale, because this node's
// replicas may lag.
func (r *reconciler) hasJoinedEverywhere(node uint64) bool {
	state := r.c.Meta.State()
	for _, g := range r.c.Groups.groups() {
		if p, _ := state.Partition(g.number - 1); p.Nodes != nil {
			continue
		}
		list := g.CommittedMembers()
		at := slices.IndexFunc(list, func(m replication.Member) bool { return m.Node == node })
		if at < 0 || !list[at].Voter && !slices.Contains(g.learners(state), node) {
			return false
		}
	}
	return true
}

// hasLeft reports whether the committed configuration of a group lacks a node. It returns false while this node has no replica of the
// group.
func (r *reconciler) hasLeft(number uint32, node uint64) bool {
	g := r.c.Groups.group(number)
	return g != nil && lacks(g.CommittedMembers(), node)
}

// lacks reports whether a configuration is known, and does not contain a node.
func lacks(list []replication.Member, node uint64) bool {
	return len(list) > 0 && !slices.ContainsFunc(list, func(m replication.Member) bool { return m.Node == node })
}
