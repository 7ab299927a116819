//go:build gate

package cluster

import (
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// A local read returns the state of the node's own replica. It needs no leader, and works when the other two nodes are dead. With
// redirect routing, READONLY enables such reads.
func TestClusterLocalReads(t *testing.T) {
	suite.Heavy(t, suite.Gate, "restarts the nodes of a cluster for 10 s or more; see TestChaos")
	t.Parallel()
	for _, r := range []struct {
		name string
		args []string
		say  string
	}{
		{"reads local", []string{"--reads", "local"}, "PING"},
		{"READONLY", []string{"--routing", "redirect"}, "READONLY"},
	} {
		t.Run(r.name, func(t *testing.T) {
			c := node.NewCluster(t, r.args...)
			leader, last := c.Leader(), c.Follower()
			node.MustDo(t, c.Nodes[leader].Client(), "SET", "k", "v")
			node.MustDo(t, c.Nodes[leader].Client(), "XADD", "s", "1-1", "f", "v")
			reader := c.Nodes[last].Client()
			node.MustDo(t, reader, r.say)
			waittest.Until(t, "the replica has the change", func() bool { return reader.XLen(t.Context(), "s").Val() == 1 })
			for i := range c.Nodes {
				if i != last {
					c.Nodes[i].Kill()
				}
			}
			waittest.Until(t, "the node knows that nobody leads", func() bool {
				err := c.Nodes[last].Client().Set(t.Context(), "k", "new", 0).Err()
				return redis.HasErrorPrefix(err, "CLUSTERDOWN") || redis.HasErrorPrefix(err, "TRYAGAIN") || redis.HasErrorPrefix(err, "UNCERTAIN")
			})
			if got := node.MustDo(t, reader, "GET", "k"); got != "v" {
				t.Errorf("with no other node up GET shows %v", got)
			}
			if got := node.MustDo(t, reader, "XLEN", "s"); got != int64(1) {
				t.Errorf("with no other node up XLEN shows %v", got)
			}
			c.Nodes[last].Kill()
		})
	}
}
