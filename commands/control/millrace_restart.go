package control

import "github.com/millrace-io/millrace/commands"

// MILLRACE RESTART [node-id]: restarts a node.
var millraceRestart = Command{
	Name: "restart", Syntax: "MILLRACE RESTART [node-id]",
	Summary: "Restarts this node or another cluster member.",
	Since:   "0.3.0", Group: "cluster", Complexity: "Depends on how long the node takes to reload its data.",
	Differences: "Returns OK once the restart is [accepted](../run/cluster.md#add-remove-and-replace-nodes). The node takes a snapshot, " +
		"transfers leadership, and finishes the commands it has received. The same process then runs the binary and settings currently on disk.",
	Arguments: []Argument{{Name: "node-id", Type: "string", Optional: true}},
	Arity:     -2, Flags: Admin | NoScript | NoMulti, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		switch len(c.Args) {
		case 2:
			c.Node.Restart(0, whenDone(c))
			return nil
		case 3:
			return requireCluster(func(c *ServeCall, cluster commands.Cluster) error {
				n, err := memberOf(cluster.Topology(), c.Args[2])
				if err != nil {
					return err
				}
				c.Node.Restart(n.ID, whenDone(c))
				return nil
			})(c)
		}
		return commands.ErrSyntax
	},
}
