package cluster

import (
	"context"
	"fmt"
	"strconv"
)

// databasesSetting is the cluster setting that holds the number of databases. The first node sets it. All nodes must agree, because a
// command that names a database must have the same effect on every replica.
const databasesSetting = "databases"

// maxDatabases bounds the number that another node or a file may claim.
const maxDatabases = 1 << 16

// Databases returns the cluster's number of databases, which this node must use. The first node uses its configured number.
func (c *Cluster) Databases() int {
	if c.peers != nil && c.peers.Databases > 0 {
		return c.peers.Databases
	}
	return c.o.Databases
}

// agreeOnDatabases stores the number of databases in the cluster's settings on the first node, and verifies it on other nodes. No node
// can join before it is stored.
func (jn *joiner) agreeOnDatabases(ctx context.Context) error {
	has, ok := jn.c.Meta.State().Setting(databasesSetting)
	own := strconv.Itoa(jn.c.Databases())
	switch {
	case !ok:
		return jn.c.Meta.Set(ctx, databasesSetting, own)
	case has != own:
		return fmt.Errorf("the cluster has %s databases, but this node was started with %s: set databases to %s", has, own, has)
	}
	return nil
}
