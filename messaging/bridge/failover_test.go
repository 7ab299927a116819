package bridge_test

import (
	"fmt"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// The cluster is the target of one route and the source of another, and its first node stops.
func TestRouteContinuesAfterAFailover(t *testing.T) {
	nodes, _ := nodetest.ThreeNodes(t)
	url := fmt.Sprintf("redis://%s?addr=%s&addr=%s", nodes[0].Addr, nodes[1].Addr, nodes[2].Addr)
	source := millracetest.Run(t).URL()
	from, to := openServer(t, source), openServer(t, "redis://"+nodes[1].Addr)
	run(t, fmt.Sprintf(`{connections: {one: %q, three: %q}, routes: [
  {name: in, from: {connection: one, topics: [in]}, to: {connection: three, topic: topic}},
  {name: out, from: {connection: three, topics: [in]}, to: {connection: one, topic: '"out"'}}]}`, source, url))
	want := from.add(0, 1000)
	to.await("in", 1)
	nodes[0].Stop(t)
	want = append(want, from.add(1000, 2000)...)
	from.expect("out", want)
}

// A wrong name of the master is no fault of the messages.
func TestRouteUsesSentinels(t *testing.T) {
	sentinel := ports.Reserve(t)
	n := nodetest.Start(t, vfs.NewMem(), servertest.Clustered, func(c *config.Config) { c.SentinelAddr = sentinel })
	url := "redis://" + n.Addr
	s := openServer(t, url)
	want := s.add(0, 3)
	r := copyRoute(t, url, "redis://"+sentinel+"?master_name=typo")
	r.awaitPage("/readyz", "cannot publish to")
	r.end()
	copyRoute(t, url, "redis://"+ports.Reserve(t)+"?master_name=mymaster&addr="+sentinel)
	s.expect("out", want)
}
