package topics_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

// fillWide creates the topic w of 16 shards with the groups g and h. For each of the given shards, it
// adds 30 entries of a new tenant.
func fillWide(t *testing.T, c *servertest.Client, settings string, shards ...int) {
	script := "XQ.TOPIC w KEY k\nXGROUP CREATE w g 0\nXGROUP CREATE w h 0\nXQ.SET w GROUP g " + settings
	tenant := 0
	for _, shard := range shards {
		for tenant++; (topic.Spec{Shards: 16}).ShardOfValue(fmt.Append(nil, tenant)) != shard; tenant++ {
		}
		script += strings.Repeat(fmt.Sprint("\nXADD w * k ", tenant), 30)
	}
	c.Expect(t, script)
}

// servedTenants counts the entries of each tenant.
type servedTenants map[any]int

func (s servedTenants) read(t *testing.T, c *servertest.Client, groupAndConsumer string, count int) {
	for _, e := range entriesRead(c.Must(t, fmt.Sprintf("XREADGROUP GROUP %s COUNT %d STREAMS w >", groupAndConsumer, count))) {
		s[e.([]any)[1].([]any)[1]]++
	}
}

func (s servedTenants) wantEqual(t *testing.T, tenants, tolerance int) {
	t.Helper()
	if counts := slices.Collect(maps.Values(s)); len(s) != tenants || slices.Max(counts)-slices.Min(counts) > tolerance {
		t.Errorf("%d tenants were served %v", tenants, s)
	}
}

var allShards = slices.Collect(topic.Span{Last: 15}.Each)

func TestTopicKeepsTurnsForEachGroup(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		fillWide(t, c, "", allShards...)
		fast, slow := servedTenants{}, servedTenants{}
		for i := range 32 {
			fast.read(t, c, "g ann", 1)
			fast.read(t, c, "g bob", 1)
			slow.read(t, c, fmt.Sprint("h new", i), 1)
		}
		fast.wantEqual(t, 16, 1)
		slow.wantEqual(t, 16, 1)
	})
}

func TestTopicKeepsTurnsForEachExclusiveConsumer(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		fillWide(t, c, "ACKWAIT 9000000 EXCLUSIVE\nXREADGROUP GROUP g ann STREAMS w >\nXREADGROUP GROUP g bob STREAMS w >", allShards...)
		fast, slow := servedTenants{}, servedTenants{}
		for range 24 {
			fast.read(t, c, "g ann", 1)
			fast.read(t, c, "g ann", 1)
			slow.read(t, c, "g bob", 1)
		}
		if len(fast) != 8 || len(slow) != 8 {
			t.Errorf("the consumers have read %v and %v", fast, slow)
		}
	})
}

func TestTopicServesTenantsEqually(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestTopicKeepsTurnsForEachGroup runs the same goroutines")
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		for _, shards := range [][]int{{4, 5}, {3, 4}, {0, 0, 0, 0, 1, 9}} {
			for _, count := range []int{1, 4} {
				fillWide(t, c, "ACKWAIT 9000000 FAIRBY k", shards...)
				served := servedTenants{}
				for range 20 * len(shards) / count {
					served.read(t, c, "g ann", count)
				}
				served.wantEqual(t, len(shards), 2+count)
				c.Must(t, "DEL w")
			}
		}
	})
}

// The reads of a pipeline join in one log entry.
func TestTopicServesACrowdOfExclusiveConsumers(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		const consumers = 20
		script := "ACKWAIT 9000000 EXCLUSIVE"
		for i := range consumers {
			script += fmt.Sprintf("\nXREADGROUP GROUP g c%d STREAMS w > => nil", i)
		}
		fillWide(t, c, script)
		c.Expect(t, strings.Repeat("XADD w * f v\n", len(allShards)))
		served := 0
		for i := range consumers {
			served += min(len(entriesRead(c.Must(t, fmt.Sprintf("XREADGROUP GROUP g c%d STREAMS w >", i)))), 1)
		}
		if served != len(allShards) {
			t.Errorf("%d consumers got a shard", served)
		}
	})
}

// A retry needs a reply of its own, and must get one although another shard always has a job.
func TestTopicRetriesBesideABusyShard(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		const read = "XREADGROUP GROUP g c COUNT 100 STREAMS t >"
		c.Must(t, "XQ.SET t GROUP g ACKWAIT 9000000 EXCLUSIVE")
		for _, keys := range [][2]string{{"0", "3"}, {"2", "1"}} {
			failed := c.Must(t, "XADD t * k "+keys[0]).(string)
			c.Expect(t, read+"\nXQ.NACK t g c FAIL DELAY 0 IDS 1 "+failed+" => 1")
			delivered := false
			for i := 0; i < 1000 && !delivered; i++ {
				c.Must(t, "XADD t * k "+keys[1])
				delivered = strings.Contains(fmt.Sprint(c.Must(t, read)), failed+" ")
			}
			if !delivered {
				t.Errorf("the retry of key %s starves", keys[0])
			}
			c.Must(t, "XACK t g "+failed)
		}
	})
}
