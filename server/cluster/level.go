package cluster

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// A level is a version of the log format. All logs of a cluster have one level, which every member supports. The leader of the meta
// group raises the level once all members, including those that are down, have supported a higher one for an hour. Until then each
// member can be rolled back to its previous release. A standby follows its primary's level, and its hour begins at its promotion.

// DefaultRaiseAfter is that hour. It also applies to a standalone node.
const DefaultRaiseAfter = time.Hour

// errTooOld is returned for a binary that does not support the cluster's log feature level.
var errTooOld = errors.New("start a newer version of millrace on the node")

// Versions tracks which release each node runs, and raises the cluster's log feature level once all nodes support a higher one.
type Versions struct {
	c *Cluster
	// risesIn is the time until the cluster's log feature level is raised, according to the leader of the meta group. It is 0 if no
	// raise is pending.
	risesIn atomic.Int64
	raising atomic.Bool // see IsRaisingToFloor
}

// LevelOf returns the cluster's log feature level.
func LevelOf(s *meta.State) uint32 {
	text, _ := s.Setting(meta.LevelSetting)
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return feature.First
	}
	return max(uint32(n), feature.First)
}

// checkLevel returns errTooOld if knows, the highest log feature level that a node supports, is below the cluster's level.
func checkLevel(s *meta.State, knows uint32) error {
	if level := LevelOf(s); max(knows, feature.First) < level {
		return fmt.Errorf("the cluster is at feature level %d, but the node supports only up to %d: %w",
			level, max(knows, feature.First), errTooOld)
	}
	return nil
}

// Level describes the cluster's current log feature level, and the level to which it can be raised.
type Level struct {
	Now uint32
	// Known is the highest log feature level that all members support. Least is a member that supports no higher level.
	Known uint32
	Least NodeProgram
	// Sure is set if all live nodes have reported their versions. A node that has just restarted may run a different version.
	Sure bool
	// In is the time until the level is raised to Known. It is 0 if that time is unknown, or the level is already Known.
	In time.Duration
}

// NodeProgram is a node and the binary that it runs.
type NodeProgram struct {
	meta.Node
	Program
}

// Level returns the cluster's current and next log feature level, as far as this node knows them.
func (v *Versions) Level() Level {
	s := v.c.Meta.State()
	l := Level{Now: LevelOf(s), Known: v.c.o.Program.MaxLevel, Sure: true}
	for _, n := range s.Nodes() {
		if n.Phase == meta.Leaving {
			continue
		}
		if p := v.program(s, n.ID); l.Least.ID == 0 || p.MaxLevel < l.Known {
			l.Known, l.Least = p.MaxLevel, NodeProgram{n, p}
		}
		l.Sure = l.Sure && !v.unasked(n.ID)
	}
	if l.Known > l.Now {
		l.In = time.Duration(v.risesIn.Load())
	}
	return l
}

// rise is a pending raise of the cluster's log feature level.
type rise struct {
	level uint32
	since time.Time // when this node, as leader of the meta group, noticed that all members support the level
}

// advance raises the cluster's log feature level once all members have supported a higher one for Options.RaiseAfter. It returns the
// remaining time.
func (r *rise) advance(ctx context.Context, c *Cluster, ledSince time.Time) time.Duration {
	l := c.Versions.Level()
	if used := c.Groups.highestLevel(); used > l.Now { // as after a promotion: the partitions have the former primary's level
		c.Meta.tryRaise(ctx, used)
		return 0
	}
	if l.Known <= l.Now || !c.Meta.State().IsPrimary() {
		*r = rise{}
		return 0
	}
	if r.level != l.Known || r.since.Before(ledSince) {
		*r = rise{l.Known, time.Now()}
		c.o.Logger.Info("all nodes support a higher feature level", "feature-level", l.Known, "used_in", c.o.RaiseAfter)
	}
	left := c.o.RaiseAfter - time.Since(r.since)
	if left <= 0 && l.Sure {
		c.Meta.tryRaise(ctx, l.Known)
	}
	return max(left, 0)
}

// highestLevel returns the highest feature level of this node's replicas.
func (gs *Groups) highestLevel() (level uint32) {
	for _, g := range gs.groups() {
		level = max(level, g.Level())
	}
	return level
}

// tryRaise logs its error, for a caller that tries again.
func (m *Meta) tryRaise(ctx context.Context, to uint32) {
	if err := m.raise(ctx, to); err != nil && ctx.Err() == nil {
		m.warnNotRaised(to, err)
	}
}

func (m *Meta) warnNotRaised(to uint32, err error) {
	m.c.o.Logger.Warn("cannot raise the cluster's feature level", "code", "cluster-level-raise-failed", "feature-level", to, "err", err)
}

func (m *Meta) raise(ctx context.Context, to uint32) error {
	err := m.Set(ctx, meta.LevelSetting, strconv.FormatUint(uint64(to), 10))
	if err == nil {
		m.c.o.Logger.Info("cluster feature level raised; older versions can no longer run in this cluster", "feature-level", to)
	}
	return err
}

// Upgrade immediately raises the cluster's log feature level to the highest that all members support. It blocks until all live nodes
// use that level.
func (v *Versions) Upgrade(ctx context.Context) error {
	v.c.Status(ctx) // called for its side effect: all live nodes report their versions
	l := v.Level()
	if !l.Sure {
		return errors.New("a running node has not reported its version: try again")
	}
	if l.Known < v.c.o.Program.MaxLevel {
		return fmt.Errorf("node %s at %s runs version %s: upgrade it to %s first, or remove the node",
			meta.FormatID(l.Least.ID), l.Least.Addr, l.Least.Version, v.c.o.Program.Version)
	}
	if l.Known > l.Now {
		if err := v.c.Meta.raise(ctx, l.Known); err != nil {
			return err
		}
	}
	if err := syncx.Until(ctx, busyPace, func() bool { return v.allAt(ctx, l.Known) }); err != nil {
		return fmt.Errorf("feature level %d is committed, but not all nodes use it yet: %w", l.Known, err)
	}
	return nil
}

// allAt reports whether all replicas on live nodes have reached a log feature level.
func (v *Versions) allAt(ctx context.Context, level uint32) bool {
	for _, n := range v.c.Status(ctx).Nodes {
		if n.Linked && (!n.Answered || n.Level < level) {
			return false
		}
	}
	return true
}
