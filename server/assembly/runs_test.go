package assembly

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

var callCounts = regexp.MustCompile(`cmdstat_\w+:calls=\d+|(rejected|failed)_calls=\d+|errorstat_\S+`)

// effectsOf returns all that other clients can learn about some writes, which send runs.
func effectsOf(t *testing.T, partitions int, lines []string, send func(*servertest.Client, []string) []any) []any {
	p := start(t, newDisk(), servertest.InPartitions(partitions))
	c, listener, watcher := dial(t, p), dial(t, p), dial(t, p)
	c.Exchange(t, "CONFIG SET notify-keyspace-events EA slowlog-log-slower-than 0", "ACL SETUSER u on nopass ~* +@all -lpush", "AUTH u x", "SET {k}w 1")
	listener.Must(t, "PSUBSCRIBE __keyevent@0__:*")
	watcher.Must(t, "WATCH {k}w")
	c.Exchange(t, "CONFIG RESETSTAT", "SLOWLOG RESET")
	effects := send(c, lines)
	for _, entry := range c.Must(t, "SLOWLOG GET 100").([]any) {
		effects = append(effects, entry.([]any)[3])
	}
	effects = append(effects, callCounts.FindAllString(c.Must(t, "INFO commandstats errorstats").(string), -1))
	c.Must(t, "DEL {k}w")
	for event := ""; !strings.Contains(event, ":del {k}w"); effects = append(effects, event) {
		event = fmt.Sprint(next(t, listener))
	}
	return append(effects, watcher.Exchange(t, "MULTI", "EXEC")...)
}

func TestCommandsOfARunHaveTheEffectsOfSingleOnes(t *testing.T) {
	lines := servertest.LinesOf("SET {k}a x; INCR {k}a; XADD {k}s 1-1 f v; XADD {k}s 1-1 f v; LPUSH {k}l a; RPUSH {k}l a b; LPOP {k}l; " +
		"SET {k}w 2; XADD {k}s x f v; GETDEL {k}a; HSET {k}h f v; RENAME {k}h {k}g; EXPIRE {k}g 100")
	for _, partitions := range []int{1, 3} {
		piped := effectsOf(t, partitions, lines, func(c *servertest.Client, lines []string) []any { return c.Exchange(t, lines...) })
		single := effectsOf(t, partitions, lines, func(c *servertest.Client, lines []string) (replies []any) {
			for _, line := range lines {
				replies = append(replies, c.Do(t, line))
			}
			return replies
		})
		if fmt.Sprint(piped) != fmt.Sprint(single) {
			t.Errorf("with %d partitions, a pipeline has the effects\n%v\nwant\n%v", partitions, piped, single)
		}
	}
}

func TestRunOfNoOpsIsNotLogged(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		for _, size := range []int{1, 3} {
			cluster := newClockCluster(t, size)
			cluster.configure = onePartition
			cluster.start()
			for i, n := range cluster.nodes {
				n.Must(t, "XGROUP CREATE s g"+fmt.Sprint(i)+" 0 MKSTREAM")
				began := n.applied()
				n.Exchange(t, slices.Repeat([]string{"XACK s g0 1-1", "LPOP none"}, 10)...)
				if entries := n.applied() - began; entries > 0 {
					t.Errorf("node %d of %d logged %d entries", i, size, entries)
				}
			}
		}
	})
}

func TestRunReachesATopicThatTheNodeHasNotCached(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		cluster := newClockCluster(t, 3)
		cluster.configure = onePartition
		cluster.start()
		cluster.nodes[0].Must(t, "XQ.TOPIC t SHARDS 4 KEY k")
		n := cluster.nodes[1]
		var lines []string
		for i := range 20 {
			lines = append(lines, "INCR n", fmt.Sprint("XADD t * k a i ", i))
		}
		must.OK(t, firstError(n.Exchange(t, lines...)))
		wantReply(t, n.Exchange(t, "GET n", "XLEN t"), "[20 20]")
		for i, e := range n.Must(t, "XRANGE t - +").([]any) {
			wantReply(t, e.([]any)[1].([]any), fmt.Sprintf("[k a i %d]", i))
		}
	})
}

func TestDeletionsInARunPassAFullDisk(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		network := meshtest.New()
		nodes, disks := startOnSmallDisks(t, network, func(*config.Config) {})
		conn, err := network.Dial("client:1")(t.Context(), nodes[0].addr)
		must.OK(t, err)
		defer conn.Close()
		c := servertest.NewClient(conn)
		c.Exchange(t, "SET {k}a 1", "SET {k}b 1", "SET big "+strings.Repeat("v", 1<<20))
		time.Sleep(spaceReportDelay)
		disks[0].SetLimit(disks[0].Used() + nodes[0].disk.LogMargin(nodes[0].disk.Space()))
		time.Sleep(spaceReportDelay)
		got := c.Exchange(t, "DEL {k}a", "SET {k}c 1", "DEL {k}b")
		if fmt.Sprint(got[0], got[2]) != "1 1" || !strings.HasPrefix(fmt.Sprint(got[1]), "MISCONF") {
			t.Errorf("got %v, want 1, MISCONF and 1", got)
		}
	})
}
