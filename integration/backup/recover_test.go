package backup

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Two of three nodes are lost permanently. The data of the third becomes a new cluster, which two empty nodes join. A returning node
// of the old cluster is not admitted.
func TestRecoverFromTheLastNode(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestChaos kills nodes under the detector")
	t.Parallel()
	old := node.NewCluster(t, "--partitions", "2")
	left := old.Nodes[2]
	c := left.Client()
	for i := range 200 {
		node.MustDo(t, c, "XADD", fmt.Sprint("s", i%9), "*", "n", i)
	}
	node.MustDo(t, c, "XGROUP", "CREATE", "s0", "crew", "0")
	node.MustDo(t, c, "XREADGROUP", "GROUP", "crew", "w1", "COUNT", "3", "STREAMS", "s0", ">")
	node.MustDo(t, c, "XACK", "s0", "crew", "1-1")
	want := contentOf(t, left)
	left.Kill()
	dir := left.Dir + "-new"
	if out, err := node.RunProgram(t, "recover", "--dir", left.Dir, "--to", dir); err == nil || !strings.Contains(out, "recovery is not needed: the cluster can still reach a quorum with ") {
		t.Errorf("with a majority: %v, %s", err, out)
	}
	old.Nodes[0].Kill()
	old.Nodes[1].Kill()
	out, err := node.RunProgram(t, "recover", "--dir", left.Dir, "--to", dir)
	if err != nil {
		t.Fatal(err, out)
	}
	others := []string{old.Nodes[0].Args[3], old.Nodes[1].Args[3]} // their cluster-addr
	slices.Sort(others)
	for _, wantText := range []string{
		"partition 1: recovered to log entry ", "later writes that " + others[0] + " and " + others[1] + " acknowledged without this node",
		" in " + dir + ": 9 keys. " + left.Dir + " is unchanged",
	} {
		if !strings.Contains(out, wantText) {
			t.Errorf("the output lacks %q:\n%s", wantText, out)
		}
	}

	risen := node.NewClusterFrom(t, dir)
	for i, m := range risen.Nodes {
		if got := contentOf(t, m); got != want {
			t.Errorf("node %d has %s\nwant %s", i, got, want)
		}
	}
	lost := old.Nodes[0]
	node.Refuses(t, node.Refusal{
		Args:     append([]string{"--dir", lost.Dir, "--join", risen.Nodes[0].Args[3], "--log-level", "error"}, lost.Args...),
		WantText: []string{"cluster ID mismatch"},
	})
	node.MustDo(t, risen.Nodes[1].Client(), "XADD", "s0", "*", "n", "more")
	risen.Stop()
}

// contentOf returns the streams of TestRecoverFromTheLastNode as read from one node.
func contentOf(t *testing.T, m *node.Member) string {
	t.Helper()
	c, all := m.Client(), []any{}
	for i := range 9 {
		all = append(all, node.MustDo(t, c, "XRANGE", fmt.Sprint("s", i), "-", "+"))
	}
	return fmt.Sprint(all, node.MustDo(t, c, "XPENDING", "s0", "crew"))
}

// The nodes die one after another while clients write, and one disk is lost. The two remaining data directories together contain every
// acknowledged write, although one of them lags.
func TestRecoverFromTwoNodesHasEverything(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case of TestRecoverFromTheLastNode")
	t.Parallel()
	old := node.NewCluster(t, "--partitions", "2")
	const writers, atATime = 4, 50
	var acknowledged [writers][]string // IDs
	var counts [writers]atomic.Int64   // number of those IDs, for other goroutines
	var writing sync.WaitGroup
	for i := range writers {
		m := old.Nodes[i%2]
		c := m.Client()
		writing.Go(func() {
			for lives := true; lives; {
				if id, err := c.XAdd(t.Context(), &redis.XAddArgs{Stream: fmt.Sprint("w", i), Values: []any{"f", "v"}}).Result(); err == nil {
					acknowledged[i] = append(acknowledged[i], id)
					counts[i].Add(1)
				}
				select {
				case <-m.Done():
					lives = false
				default:
				}
			}
		})
	}
	for _, node := range []int{2, 1, 0} {
		if node > 0 { // once node 1 is down, no more writes are acknowledged
			for i := range counts {
				before := counts[i].Load()
				waittest.Until(t, "a client writes", func() bool { return counts[i].Load() >= before+atATime })
			}
		}
		old.Nodes[node].Kill()
	}
	writing.Wait()
	dir := filepath.Join(t.TempDir(), "new")
	out, err := node.RunProgram(t, "recover", "--dir", old.Nodes[0].Dir, "--dir", old.Nodes[2].Dir, "--to", dir)
	if err != nil || !strings.Contains(out, "no acknowledged writes are lost") {
		t.Fatal(err, out)
	}
	c := node.NewServer(t, dir).Client()
	for i := range writers {
		entries, err := c.XRange(t.Context(), fmt.Sprint("w", i), "-", "+").Result()
		there := map[string]bool{}
		for _, e := range entries {
			there[e.ID] = true
		}
		for _, id := range acknowledged[i] {
			if !there[id] {
				t.Errorf("writer %d: %s is missing among %d entries, %v", i, id, len(entries), err)
				break
			}
		}
	}
}
