//go:build gate && unix

package clients

import (
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// PREDIS_AUTOLOAD selects another Predis than Debian's.
func TestPredisThroughSentinel(t *testing.T) {
	node.Trial(t)
	needs(t, "php-predis", "php", "-r", "require 'Predis/autoload.php';")
	start := func() (c *node.Cluster, sentinels []string) {
		c = node.PlanCluster(t, t.TempDir())
		for _, m := range c.Nodes {
			addr := ports.Reserve(t)
			m.Args = append(m.Args, "--sentinel-addr", addr)
			sentinels = append(sentinels, addr)
		}
		c.Form()
		return c, sentinels
	}
	minority, isolated := start()
	minority.Nodes[1].MustStop()
	minority.Nodes[2].MustStop()
	first := redis.NewSentinelClient(&redis.Options{Addr: isolated[0], ReadTimeout: waittest.Patience})
	defer first.Close()
	waittest.Until(t, "the Sentinel names no master", func() bool { return first.Master(t.Context(), failoverMaster).Err() != nil })
	_, healthy := start()

	for name, seeds := range map[string][]string{"healthy": healthy, "first isolated": {isolated[0], healthy[0]}} {
		write := sentinelProgram{"failover", seeds, []string{"php", "predis.php"}}.writer(t)
		if err := write("k"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
