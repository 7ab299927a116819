package manual

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// The session on the topics page gets the documented replies. Then its cluster grows to six nodes, unnoticed by a producer and a worker.
func TestSessionOfTopicsPageRuns(t *testing.T) {
	t.Parallel()
	suite.Tool(t, "redis-cli")
	page := string(must.Get(os.ReadFile("../../docs/build/topics.md"))(t))
	blocks := slices.DeleteFunc(strings.Split(page, "\n\n"), func(block string) bool { return !strings.HasPrefix(block, shellPrompt) })
	h := node.NewHandbook(t)
	shell := func(block string) {
		for line := range strings.Lines(block) {
			if strings.HasPrefix(line, shellPrompt+"millrace ") {
				h.Run(strings.TrimSpace(line[len(shellPrompt):]))
			}
		}
	}
	shell(blocks[0])
	s := session{t: t, node: h.Nodes[0], ids: map[string]string{}}
	s.play(strings.ReplaceAll(blocks[0], "    127.0.0.1:7601> ", cliPrompt))
	if s.commands < 5 {
		t.Fatalf("the page has only %d commands", s.commands)
	}
	t.Run("growth", func(t *testing.T) {
		node.Trial(t)
		h.T = t
		c := goredis.New(s.t, goredis.Options{Addr: s.node.Addr})
		defer c.Close()
		defer keepBilling(t, c)()
		shell(blocks[1])
		deadline := time.Now().Add(10 * time.Minute)
		for range time.Tick(time.Second) {
			counts := replicasPerNode(t, c)
			if len(counts) == 6 && slices.Max(counts) <= 5 {
				t.Log("replicas per node:", counts)
				return
			}
			if t.Failed() || time.Now().After(deadline) {
				t.Fatal("replicas per node:", counts)
			}
		}
	})
}

// replicasPerNode counts the replicas of the partitions with slots. It returns nil until each has three.
func replicasPerNode(t *testing.T, c goredis.Client) []int {
	var layout workload.Layout
	if err := json.Unmarshal([]byte(node.MustDo(t, c, "MILLRACE", "OVERVIEW").(string)), &layout); err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for _, p := range layout.Leaders {
		if p.Slots == "" {
			continue
		}
		if len(p.Voters) != 3 {
			return nil
		}
		for _, voter := range p.Voters {
			counts[voter]++
		}
	}
	return slices.Collect(maps.Values(counts))
}

// keepBilling adds, reads and acknowledges one order after another, until stop is called.
func keepBilling(t *testing.T, c goredis.Client) (stop func()) {
	over, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for n, tick := 0, time.Tick(20*time.Millisecond); ; n++ {
			select {
			case <-over:
				t.Log("orders billed:", n)
				return
			case <-tick:
			}
			if err := billOne(t, c, n); err != nil {
				t.Errorf("order %d: %v", n, err)
				return
			}
		}
	}()
	return func() {
		close(over)
		<-done
	}
}

func billOne(t *testing.T, c goredis.Client, customer int) error {
	id, err := c.Do(t.Context(), "XADD", "orders", "*", "customer", customer).Text()
	if err != nil {
		return err
	}
	read, err := c.XReadGroup(t.Context(), &redis.XReadGroupArgs{Group: "billing", Consumer: "w1", Streams: []string{"orders", ">"}, Block: waittest.Patience}).Result()
	if err != nil || len(read[0].Messages) != 1 || read[0].Messages[0].ID != id {
		return fmt.Errorf("received %v (%v), want %s", read, err, id)
	}
	if n, err := c.XAck(t.Context(), "orders", "billing", id).Result(); n != 1 {
		return fmt.Errorf("XACK returned %d (%v)", n, err)
	}
	return nil
}
