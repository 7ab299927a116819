//go:build gate

package web

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// serveWithRemotePartition starts five nodes with two partitions. Only the last three nodes have partition 1.
func serveWithRemotePartition(t *testing.T) (nodes []*node.Server) {
	t.Helper()
	first := ports.Reserve(t)
	nodes = append(nodes, node.NewServer(t, t.TempDir(), "--http-addr", "127.0.0.1:0", "--cluster-secret", "s", "--cluster-addr", first, "--partitions", "2", "--replicas", "5")) // prevents rebalancing
	for range 4 {
		nodes = append(nodes, node.NewServer(t, t.TempDir(), "--http-addr", "127.0.0.1:0", "--cluster-secret", "s", "--cluster-addr", ports.Reserve(t), "--join", first))
	}
	report := func(p *node.Server) (r overview.Report) {
		c := p.Client()
		defer c.Close()
		text, _ := c.Do(t.Context(), "MILLRACE", "OVERVIEW").Text()
		if err := json.Unmarshal([]byte(text), &r); err != nil {
			t.Fatal(err)
		}
		return r
	}
	waittest.Until(t, "all nodes have joined", func() bool {
		r := report(nodes[0])
		return len(r.Meta.Voters) == 5 && len(r.Leaders[0].Voters) == 5
	})
	place := []any{"MILLRACE", "PLACE", 1}
	for _, p := range nodes[2:] {
		place = append(place, report(p).Nodes[0].ID)
	}
	if err := nodes[0].Client().Do(t.Context(), place...).Err(); err != nil {
		t.Fatal(err)
	}
	waittest.Until(t, "partition 1 has moved", func() bool {
		l := report(nodes[0]).Leaders[1]
		return l.Moves == nil && len(l.Voters) == 3 && !slices.ContainsFunc(l.Voters, func(id string) bool { return !slices.Contains(place, any(id)) })
	})
	return nodes
}

func TestConsoleAddsUpShardsOfOtherNodes(t *testing.T) {
	suite.Heavy(t, suite.Trials, "starts five nodes")
	nodes := serveWithRemotePartition(t)
	c := nodes[0].Client()
	// The name b is in partition 0, and each partition gets one entry.
	for _, command := range [][]any{{"XQ.TOPIC", "b", "SHARDS", 2, "KEY", "k"}, {"XADD", "b", "*", "k", 0}, {"XADD", "b", "*", "k", 3}} {
		if err := c.Do(t.Context(), command...).Err(); err != nil {
			t.Fatal(err)
		}
	}
	showsOnce := func(on []*node.Server, path, text string) {
		waittest.Until(t, path+" shows "+text, func() bool {
			pages := ""
			for _, p := range on {
				pages += node.GetPage(t, p.Console()+path)
			}
			return strings.Count(pages, text) == 1
		})
	}
	showsOnce(nodes[:1], "/streams", `"Entries">2<`)
	showsOnce(nodes, "/metrics", `redis_stream_length{db="db0",stream="b"} 2`)

	nodes[3].Kill()
	nodes[4].Kill()
	showsOnce(nodes[:1], "/", `"Entries">≥ 1<`)
	showsOnce(nodes[:1], "/stream?key=b", "This topic has 1 of 2 shards unavailable")
	showsOnce(nodes[2:3], "/", `"Entries">≥ 1<`) // it has the last replica
	showsOnce(nodes[:3], "/metrics", `millrace_topic_shards_unavailable{db="db0",stream="b"} 1`)
	if n, err := c.Do(t.Context(), "MILLRACE", "COUNT", "b", "-", "+").Int(); !strings.HasPrefix(fmt.Sprint(err), "CLUSTERDOWN") {
		t.Errorf("MILLRACE COUNT without a shard: %d, %v", n, err)
	}
}
