package cluster

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/millrace-io/millrace/internal/cluster/meta"
	"github.com/millrace-io/millrace/replication"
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

// AllowOrders raises the level of a cluster that has only this node, if it is too low for orders. A standalone standby begins a
// cluster at the first level, as its own log is empty.
func (c *Cluster) AllowOrders(ctx context.Context) error {
	if s := c.State(); levelOf(s) >= orderLevel || len(s.Nodes()) > 1 {
		return nil
	}
	return c.raise(ctx, c.o.Program.Knows)
}

// AskArrange asks a node about its partitions, also this one.
func (c *Cluster) AskArrange(ctx context.Context, node uint64, question []byte) ([]byte, error) {
	if node == c.o.Node {
		return c.o.Arrange(ctx, question)
	}
	return c.mesh.Call(ctx, node, callArrange, question)
}

// GuestSender returns the function by which the hosts of a partition and their guests send messages. false: there is no link, or its queue is full.
func (c *Cluster) GuestSender(partition uint32) func(to uint64, body ...[]byte) bool {
	head := binary.AppendUvarint(nil, uint64(partition))
	return func(to uint64, body ...[]byte) bool {
		sent := c.mesh.Send(to, kindGuest, append([][]byte{head}, body...)...)
		if sent {
			c.sent.Add(1)
		}
		return sent
	}
}

// spreadSetting is set in a cluster that a version with placement has begun.
const spreadSetting = "spread"

// Spreads reports whether the cluster puts replicas on some of its nodes unless it is told otherwise. One of an earlier version has them on all.
func (c *Cluster) Spreads() bool {
	_, set := c.State().Setting(spreadSetting)
	return set
}

// Current returns the state of the meta group with all that was committed before the call.
func (c *Cluster) Current(ctx context.Context) (*meta.State, error) {
	ctx, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	to := make(reply, 1)
	c.meta.Submit([]*replication.Request{{Kind: replication.Read, To: to}})
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case b := <-to:
		_, err := result(b)
		return c.State(), err
	}
}

// LeadsMeta reports whether this node leads the meta group.
func (c *Cluster) LeadsMeta() bool { return c.meta.Leads() }
