package golden

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// kind is a kind of data directory. A release provides the kinds for which it has a transcript.
type kind struct {
	name    string
	members []string // cluster addresses of the nodes; none for a standalone node
	split   bool     // partitions were split and merged
}

var kinds = []kind{
	{name: "alone"},
	{name: "cluster", members: []string{"127.0.0.1:11801", "127.0.0.1:11802", "127.0.0.1:11803"}},
	{name: "split", members: []string{"127.0.0.1:11804", "127.0.0.1:11805", "127.0.0.1:11806"}, split: true},
}

const (
	secret     = "open sesame"
	partitions = 3 // of a new data directory
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is small, and CPU time is scarce
	rewrite(false)
	os.Exit(node.Tests{M: m}.Run())
}

// rewrite enables or disables updating transcripts. The transcripts of a release are compatibility guarantees, so no command-line flag
// updates them.
func rewrite(on bool) {
	if err := flag.Set("update", strconv.FormatBool(on)); err != nil {
		panic(err)
	}
}

func (k kind) clustered() bool { return len(k.members) > 0 }

// kindsOf returns the kinds of directories that a release has written.
func kindsOf(release string) []kind {
	return slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool {
		_, err := os.Stat(filepath.Join(release, k.name+".txt"))
		return err != nil
	})
}

// nodes returns the names of the data directories in the tar file.
func (k kind) nodes() []string {
	if !k.clustered() {
		return []string{"node"}
	}
	return []string{"node-1", "node-2", "node-3"}
}

// At a release's level, the current code opens its data directory, and gives the same replies and digests, also to further writes. After
// the raise to the floor, the previous release can open the directory. After the upgrade, it also opens from new snapshots.
func TestDataDirsOfReleasesOpen(t *testing.T) {
	each(t, func(t *testing.T, release string, k kind) {
		if k.clustered() {
			suite.Heavy(t, suite.Gate, "waits for four elections; the standalone node has the same commands")
		}
		if k.clustered() && !k.split && len(kindsOf(release)) == len(kinds) {
			markOlder(t, release) // its split cluster has the same formats
		}
		dir := t.TempDir()
		m := newMachine(k, dir, unpack(t, filepath.Join(release, k.name+".tar.zst"), dir))
		m.table = tableOf(release)
		nodes := m.start(t)
		for _, n := range nodes {
			ask(t, filepath.Join(release, k.name+".txt"), n.Addr)
		}
		if t.Failed() {
			return
		}
		snapshots(t, nodes)
		resume(t, release, nodes[0].Addr)
		if level := levelOf(t, nodes[0].Addr); level != m.table.Level() {
			t.Errorf("the directory needs version %s", feature.VersionOf(level))
		}
		m.stop(t, nodes)

		m.table = control.NewTable()
		nodes = m.start(t)
		nodes = m.reopen(t, nodes, control.NewTable().WithLevel(max(feature.Floor, tableOf(release).Level()))) // simulates a rollback
		nodes = m.reopen(t, nodes, control.NewTable())
		upgrade(t, nodes[0].Addr)
		snapshots(t, nodes)
		m.stop(t, m.reopen(t, nodes, control.NewTable()))
	})
}

// A node that opens a release's directory raises it to the floor, and no further. It still has all data.
func TestDataSurvivesTheRaiseToTheFloor(t *testing.T) {
	each(t, func(t *testing.T, release string, k kind) {
		if k.clustered() {
			suite.Heavy(t, suite.Gate, "waits for an election; the standalone node has the same commands")
		}
		if k.clustered() && tableOf(release).Level() != feature.Rules {
			suite.Heavy(t, suite.Trials, "a further cluster; that of 0.4.0 has the most to convert")
		}
		dir := t.TempDir()
		m := newMachine(k, dir, unpack(t, filepath.Join(release, k.name+".tar.zst"), dir))
		nodes := m.start(t)
		askRaised(t, filepath.Join(release, k.name+".txt"), nodes[0].Addr)
		m.stop(t, nodes)
	})
}

// tableOf returns the current commands, restricted to the level of a release. Up to 0.8.0, a node with them does not raise its level.
func tableOf(release string) *commands.Table {
	return control.NewTable().WithLevel(uint32(slices.Index(feature.Versions[:], strings.TrimSuffix(filepath.Base(release), "-dev"))))
}

// each runs a test for each data directory of each release.
func each(t *testing.T, test func(t *testing.T, release string, k kind)) {
	t.Helper()
	suite.Heavy(t, suite.NoRace, "slow with -race; it checks formats, and package assembly runs the same goroutines")
	t.Parallel()
	for _, release := range releases(t) {
		for _, k := range kindsOf(release) {
			t.Run(filepath.Base(release)+"/"+k.name, func(t *testing.T) {
				t.Parallel()
				test(t, release, k)
			})
		}
	}
}

// releases returns the testdata directories of the releases, oldest first.
func releases(t *testing.T) []string {
	t.Helper()
	all, err := filepath.Glob("testdata/[0-9]*")
	if err != nil || len(all) == 0 {
		t.Fatalf("releases: %v, %v", all, err)
	}
	slices.SortFunc(all, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	return all
}

func snapshots(t *testing.T, nodes []*running) {
	t.Helper()
	for _, n := range nodes {
		if err := n.Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
}

// levelOf returns the level of a node's data directory.
func levelOf(t *testing.T, addr string) (level uint32) {
	t.Helper()
	c := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: patience})
	defer c.Close()
	info, err := c.Info(t.Context(), "server").Result()
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(info, "millrace_level:")
	if _, err := fmt.Sscan(rest, &level); err != nil {
		t.Fatal(err)
	}
	return level
}

// upgrade raises the level of an old data directory.
func upgrade(t *testing.T, addr string) {
	t.Helper()
	c := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: patience})
	defer c.Close()
	if err := c.Do(t.Context(), "MILLRACE", "UPGRADE").Err(); err != nil {
		t.Fatal(err)
	}
	if level, newest := levelOf(t, addr), feature.Newest; level != newest {
		t.Errorf("level %d after the upgrade, want %d", level, newest)
	}
}

// digest returns the hash of the whole state, after this node has applied everything that was acknowledged on any node.
func digest(t *testing.T, addr string) string {
	t.Helper()
	c := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: patience})
	defer c.Close()
	if err := c.DBSize(t.Context()).Err(); err != nil { // reads from all partitions, and so waits for everything acknowledged
		t.Fatal(err)
	}
	text, err := c.Do(t.Context(), "DEBUG", "DIGEST").Text()
	if err != nil {
		t.Fatal(err)
	}
	return text
}
