package cluster

import (
	"context"
	"fmt"
)

// orderLevel is the level of logs from which on there are orders for partitions.
const orderLevel = 3

// Order has the meta group run an order for a partition, or end one. See package meta.
func (c *Cluster) Order(ctx context.Context, words ...string) error {
	if level := levelOf(c.State()); level < orderLevel {
		return fmt.Errorf("the cluster is at level %d, and its partitions can change from level %d on: see millrace cluster upgrade", level, orderLevel)
	}
	_, err := c.propose(ctx, words...)
	return err
}

// AskArrange asks a node about its partitions, also this one.
func (c *Cluster) AskArrange(ctx context.Context, node uint64, question []byte) ([]byte, error) {
	if node == c.o.Node {
		return c.o.Arrange(ctx, question)
	}
	return c.mesh.Call(ctx, node, callArrange, question)
}
