//go:build gate

package cluster

import (
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// With proxy routing, PUBLISH and PUBSUB on any node count the subscribers of all nodes. With redirect routing they count only local
// subscribers, as in Redis Cluster. Subscribers of a dead node are not counted.
func TestSubscribersOfAllNodesAreCounted(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further cluster of processes; package assembly tests the same in one process")
	t.Parallel()
	for _, routing := range []string{"proxy", "redirect"} {
		t.Run(routing, func(t *testing.T) {
			t.Parallel()
			c := node.NewCluster(t, "--routing", routing)
			var clients [3]goredis.Client
			for i, m := range c.Nodes {
				clients[i] = m.Client()
			}
			subscriptions := []*redis.PubSub{
				goredis.Full(clients[1]).Subscribe(t.Context(), "news"), goredis.Full(clients[2]).Subscribe(t.Context(), "news", "more"), goredis.Full(clients[1]).PSubscribe(t.Context(), "n*"),
			}
			if routing == "proxy" { // with redirect only the slot's leader accepts it
				subscriptions = append(subscriptions, goredis.Full(clients[1]).SSubscribe(t.Context(), "shard"))
			}
			for _, s := range subscriptions {
				defer s.Close()
				if _, err := s.Receive(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			shows := func(when string, want ...any) {
				t.Helper()
				for i, args := range [][]any{
					{"PUBLISH", "news", "m"}, {"PUBSUB", "NUMSUB", "news", "none"}, {"PUBSUB", "CHANNELS"}, {"PUBSUB", "NUMPAT"},
					{"SPUBLISH", "shard", "m"}, {"PUBSUB", "SHARDNUMSUB", "shard"}, {"PUBSUB", "SHARDCHANNELS"},
				}[:len(want)] {
					var got string
					waittest.Until(t, fmt.Sprintf("%s: %v gives %v", when, args, want[i]), func() bool {
						got = fmt.Sprint(clients[0].Do(t.Context(), args...).Val())
						return got == fmt.Sprint(want[i])
					})
				}
			}
			if routing == "redirect" {
				shows("of this node", 0, "[news 0 none 0]", "[]", 0)
				return
			}
			shows("of all", 3, "[news 2 none 0]", "[more news]", 1, 1, "[shard 1]", "[shard]")
			c.Nodes[1].Kill()
			shows("without a node", 1, "[news 1 none 0]", "[more news]", 0, 0, "[shard 0]", "[]")
		})
	}
}
