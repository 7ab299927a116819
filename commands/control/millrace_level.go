package control

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// MILLRACE LEVEL: the feature level of the cluster's logs, which determines what they may contain.
var millraceLevel = Command{
	Name: "level", Syntax: "MILLRACE LEVEL", Frequent: true,
	Summary: "Returns the cluster's feature level (`level`) and the highest level that all nodes support (`known`).",
	Since:   "0.2.0", Group: "cluster", Complexity: "O(N) where N is the number of nodes",
	Differences: "`least` identifies a node whose highest supported level is `known`. `rises-in` is the number of seconds until the level " +
		"rises to `known` (0 if already there, or unknown).",
	Arity: 2, Flags: Admin | NoScript | Loading | Stale, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Own,
	Serve: requireCluster(func(c *ServeCall, cluster commands.Cluster) error {
		l := cluster.Level()
		b := wire.AppendMap(c.Out, c.Session.Proto(), 4)
		b = commands.AppendIntPair(b, "level", int(l.Now))
		b = commands.AppendIntPair(b, "known", int(l.Known))
		b = wire.AppendBulkString(b, "least")
		b = wire.AppendBulkString(b, l.Least.String())
		c.Out = commands.AppendIntPair(b, "rises-in", int(l.In.Seconds()))
		return nil
	}),
}

// MILLRACE UPGRADE: raises the feature level of the logs to the highest one that all nodes support.
var millraceUpgrade = Command{
	Name: "upgrade", Syntax: "MILLRACE UPGRADE",
	Summary: "Raises the feature level to the highest that all nodes support, skipping the one-hour delay.",
	Since:   "0.2.0", Group: "cluster", Complexity: "Blocks until all running nodes use the new level.",
	Differences: "Afterwards you [cannot downgrade](../run/upgrade.md#rollback). Fails while any member, up or down, runs an older version " +
		"than this node. It also works on a standalone node.",
	Arity: 2, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		if cluster := c.Node.Cluster(); cluster != nil {
			cluster.Upgrade(whenDone(c))
			return nil
		}
		node, done := c.Node, whenDone(c)
		go func() { done(node.Upgrade()) }()
		return nil
	},
}
