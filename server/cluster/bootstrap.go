package cluster

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// mustBootstrap reports whether this node has yet to create its cluster, or crashed while it did.
func (jn *joiner) mustBootstrap() bool {
	s := jn.c.Meta.State()
	return jn.c.peers == nil && !joinable(s) && len(s.Nodes()) <= 1
}

// bootstrap makes this node the first member of a new cluster. Each step can be repeated after a crash.
//
// It first waits until the node leads all its groups as their only voter: once the cluster exists, a restart
// treats the node as a member, and would not initialize such groups.
func (jn *joiner) bootstrap(ctx context.Context) error {
	c := jn.c
	for _, g := range c.Groups.groups() {
		if err := syncx.Until(ctx, busyPace, g.Leads); err != nil {
			return err
		}
	}
	if n := c.self(); !c.Meta.State().Begun() {
		partitions := strconv.FormatUint(uint64(c.o.Partitions), 10)
		if _, err := c.Meta.propose(ctx, meta.CmdBegin, c.o.Cluster, partitions, n.ID, n.Addr, n.Client, n.Name); err != nil {
			return err
		}
	}
	fresh := jn.isFresh()
	if err := jn.setFirstLevel(ctx, fresh); err != nil {
		return err
	}
	return jn.recordFounders(ctx, fresh)
}

// isFresh reports whether the data directory has never served clients. An earlier start may have created it.
func (jn *joiner) isFresh() bool {
	partitions := jn.c.Groups.groups()[1:]
	return jn.c.o.Fresh || len(partitions) > 0 && !slices.ContainsFunc(partitions, (*group).HasRunCommands)
}

// setFirstLevel sets the log feature level of a new cluster. With a fresh data directory it is the highest
// level that this binary supports, as there is no older version to roll back to. The directory of a
// standalone node keeps its level.
func (jn *joiner) setFirstLevel(ctx context.Context, fresh bool) error {
	c := jn.c
	level := max(LevelOf(c.Meta.State()), c.Groups.highestLevel())
	if fresh {
		level = max(level, c.o.Program.MaxLevel)
	}
	if level == feature.First {
		return nil
	}
	err := c.Meta.raise(ctx, level)
	if fresh {
		err = errors.Join(err, c.Meta.Set(ctx, spreadSetting, "yes"), c.Meta.Set(ctx, voterLimitSetting, "yes"))
	}
	for _, g := range c.Groups.groups() {
		err = errors.Join(err, g.Raise(level))
	}
	return err
}
