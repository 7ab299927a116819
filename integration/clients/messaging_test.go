//go:build gate

package clients

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/brokertest"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// The Go library's test suite runs against a cluster whose nodes are killed in turn. The clients stay connected to the first node.
func TestMessagingWhileLeadersDie(t *testing.T) {
	suite.Heavy(t, suite.Gate, "restarts the nodes of a cluster for 10 s or more; see TestChaos")
	t.Parallel()
	c := node.NewCluster(t, "--partitions", "3")
	var done atomic.Bool
	var killing sync.WaitGroup
	kill := func() {
		for i := 1; !done.Load(); i = 3 - i {
			c.Nodes[i].Kill()
			c.Start(i)
			c.AwaitStable()
			time.Sleep(500 * time.Millisecond)
		}
	}
	begin := sync.OnceFunc(func() { killing.Go(kill) }) // the subtests may wait long for their turn
	t.Run("suite", func(t *testing.T) {
		brokertest.Run(t, func(t testing.TB) messaging.Broker {
			begin()
			b, err := millrace.Open("redis://" + c.Nodes[0].Addr)
			if err != nil {
				t.Fatal(err)
			}
			return b
		}, brokertest.Lacks{})
	})
	done.Store(true)
	killing.Wait()
	c.Stop()
}
