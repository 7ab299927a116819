package control

import "github.com/millrace-io/millrace/resp/wire"

// MILLRACE PROXY: the node forwards this connection's commands instead of redirecting them.
var millraceProxy = Command{
	Name: "proxy", Syntax: "MILLRACE PROXY",
	Summary: "Makes the node forward the commands of this connection, as with routing proxy.",
	Since:   "0.4.0", Group: "cluster", Complexity: "O(1)",
	Differences: "It is for tools that can't follow `MOVED`, and lasts until `RESET`. Without `routing: redirect` it has no effect.",
	Arity:       2, Flags: NoScript | Fast | NoMulti, Categories: CatFast | CatConnection,
	Class: Own,
	Serve: func(c *ServeCall) error {
		c.Session.SetProxy()
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}
