package control

import "github.com/millrace-io/millrace/resp/wire"

// MILLRACE CLIENTS: CLIENT LIST of all nodes.
var millraceClients = Command{
	Name: "clients", Syntax: "MILLRACE CLIENTS", Frequent: true,
	Summary: "Returns the clients of all nodes, and when each user was last active.",
	Since:   "0.3.0", Group: "cluster", Complexity: "O(N) where N is the number of clients of all nodes",
	Differences: "For each node, the JSON has `node` (its ID), `addr`, `known` (false if the node is unreachable) and `list` (its CLIENT LIST " +
		"output). `seen` lists when and from where each user last sent a command; unlisted users have sent none after `since`.",
	Arity: 2, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous | CatConnection,
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		node := c.Node
		c.Background(func() ([]byte, error) {
			text, err := node.Clients()
			return wire.AppendBulk(nil, text), err
		})
		return nil
	},
}
