package damage

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/vfs"
)

// The operator's node has only partition 0. Partitions 1 and 2 are on one or both of the others.
func TestOperatorFinishesThroughANodeWithoutTheReplica(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further topology for TestOperatorLosesOnlyTheDamagedEntries")
	suite.Heavy(t, suite.NoRace, "a further topology")
	search(t, 1, operateCluster)
}

// With this seed, the leader rewrites a damaged pack that its follower lacks, and deletes the file.
func TestRecoveryKeepsTheEntriesThatOneNodeHasRewritten(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further seed")
	suite.Heavy(t, suite.NoRace, "a further seed")
	synctest.Test(t, func(t *testing.T) { operateCluster(t, rand.New(rand.NewPCG(328226875, 0))) })
}

func operateCluster(t *testing.T, rng *rand.Rand) {
	o := newOperator(rng, newCluster(t)...)
	for round := range 2 {
		o.placePartitions()
		o.accumulate()
		o.damagePacks(func() {
			o.damageReplicas(1)
			o.damageReplicas(2)
		})
		if rng.IntN(2) == 0 {
			time.Sleep(10 * time.Second) // the nodes find deleted files by themselves
		}
		o.dropLostInCluster()
		if len(o.nodes) == 1 { // the cluster was recovered
			break
		}
		if round == 0 {
			o.nodes[rng.IntN(2)].damageSnapshots(rng) // the next placement may send them
		}
	}
	o.finish()
}

func TestListOfLostEntriesNamesThePartitionsThatNoNodeHasChecked(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "starts a cluster")
	synctest.Test(t, func(t *testing.T) {
		nodes := newCluster(t)
		s := nodes[2]
		s.place(1, nodes[0])
		s.place(2, nodes[0], nodes[1])
		nodes[0].stop()
		list := s.lost()
		if !slices.Equal(list.Unchecked, []uint32{1}) {
			t.Errorf("unchecked partitions: %v, want 1", list.Unchecked)
		}
		s.Expect(t, "MILLRACE LOST DROP "+list.Digest+" => nothing was deleted: no node has checked partition 1")
	})
}

func newCluster(t *testing.T) (nodes []*site) {
	for i := range 3 {
		s := stoppedSite(t, shortLog, func(c *config.Config) {
			c.Addr, c.ClusterAddr = fmt.Sprintf("n%d:7001", i), fmt.Sprintf("n%d:7000", i)
			c.ClusterSecret, c.Partitions = "open sesame", 3
			if i > 0 {
				c.Join = "n0:7000"
			}
		})
		if i > 0 {
			s.network = nodes[0].network
		}
		must.OK(t, s.start())
		nodes = append(nodes, s)
	}
	nodes[0].await("all nodes vote", func() bool {
		return !slices.ContainsFunc(nodes[0].overview().Leaders, func(l overview.Leader) bool { return len(l.Voters) < len(nodes) })
	})
	return nodes
}

// placePartitions moves partitions 1 and 2 to random nodes other than the operator's.
func (o *operator) placePartitions() {
	for partition := 1; partition <= 2; partition++ {
		o.place(partition, [][]*site{o.nodes[:1], o.nodes[1:2], o.nodes[:2]}[o.rng.IntN(3)]...)
	}
	time.Sleep(10 * time.Second) // the old replicas are deleted
}

func (s *site) place(partition int, on ...*site) {
	var ids []string
	for _, n := range s.overview().Nodes {
		if slices.ContainsFunc(on, func(one *site) bool { return one.process.Addr == n.Addr }) {
			s.t.Logf("partition %d is placed on %s", partition, n.Addr)
			ids = append(ids, n.ID)
		}
	}
	slices.Sort(ids)
	s.run(fmt.Sprint("MILLRACE PLACE ", partition, " ", strings.Join(ids, " ")))
	s.await("the partition has moved", func() bool {
		l := s.overview().Leaders[partition]
		return l.Moves == nil && slices.Equal(slices.Sorted(slices.Values(l.Voters)), ids)
	})
}

// damageReplicas damages a pack of a partition: mostly on all of its nodes, and otherwise on one.
func (o *operator) damageReplicas(partition replication.PartitionID) {
	holders := map[packs.Key][]*site{}
	var keys []packs.Key
	for _, n := range o.nodes[:2] {
		for _, k := range n.packs().Keys() {
			if k.Group == uint32(raftstore.GroupOf(partition)) {
				holders[k] = append(holders[k], n)
				keys = append(keys, k)
			}
		}
	}
	if keys == nil { // they were in the file that was just deleted
		return
	}
	slices.SortFunc(keys, func(a, b packs.Key) int { return int(a.Index) - int(b.Index) })
	k := keys[o.rng.IntN(len(keys))]
	victims := holders[k]
	if o.rng.IntN(4) == 0 {
		victims = victims[:1]
	}
	for _, n := range victims {
		o.t.Log("on", n.process.Addr)
		n.harm(o.rng, n.fileOf(k))
	}
}

func (s *site) fileOf(k packs.Key) string {
	store := s.packs()
	files := store.Files()
	return files[slices.IndexFunc(files, func(f packs.File) bool { return f.Number == store.Find(k).FileOf() })].Path
}

// dropAgain matches the errors that ask for another run, or whose node has halted during or before a call.
var dropAgain = regexp.MustCompile("run the command again|connection lost|connection refused|check millrace health")

// dropLostInCluster runs drop-lost until it succeeds, or advises a recovery. The cluster must then
// have no lost entry.
func (o *operator) dropLostInCluster() {
	o.await("drop-lost succeeds", func() bool {
		o.restartHalted()
		var list stats.LostList
		o.decode("MILLRACE LOST VERIFY", &list)
		o.t.Logf("lost: %+v", list)
		if list.Entries == 0 || list.Incomplete() != nil {
			time.Sleep(time.Second) // a restored replica can halt again at the drop's entries in the log
			return list.Incomplete() == nil && !slices.ContainsFunc(o.nodes, (*site).hasHalted)
		}
		failure, failed := o.Do(o.t, "MILLRACE LOST DROP "+list.Digest).(resptest.Error)
		text := string(failure)
		o.t.Log(text)
		switch {
		case strings.Contains(text, "nothing was deleted") && strings.Contains(text, "run millrace recover"):
			o.recoverCluster()
			return true
		case failed && !dropAgain.MatchString(text):
			o.t.Fatalf("drop-lost: %s", text)
		case !strings.Contains(text, "nothing was deleted") && !strings.Contains(text, "since they were listed"):
			o.noteDropped(list)
			o.overreported = o.overreported || failed
		}
		return !failed
	})
	o.wantAllReadable("drop-lost")
	o.awaitWarning("")
	o.damaged = false
}

func (s *site) hasHalted() bool { return syncx.Closed(s.process.Done) }

// restartHalted does what assembly.Run does for a node whose log has met damage, and follows the
// advice of a start that fails.
func (o *operator) restartHalted() {
	for _, n := range o.nodes {
		if !n.hasHalted() {
			continue
		}
		n.stop()
		if err := n.start(); err != nil {
			n.wantRecoveryAdvised(err)
			o.recoverCluster()
			return
		}
	}
}

// recoverCluster stops all nodes, and continues with a new node that has all their readable entries.
func (o *operator) recoverCluster() {
	s := o.site
	var dirs []string
	for i, n := range o.nodes {
		n.stop()
		dirs = append(dirs, fmt.Sprint("/node", i))
	}
	for i, n := range o.nodes {
		copyTree(o.t, n.disk, n.dir, s.disk, dirs[i])
	}
	s.dir += "-new"
	s.tune = append(s.tune, func(c *config.Config) { c.Join = "" })
	o.noteRecovery(must.Get(assembly.Recover(o.t.Context(), s.outside(), s.config(), dirs, s.dir, s.logger()))(o.t))
	must.OK(o.t, s.start())
	o.nodes = []*site{s}
}

func copyTree(t *testing.T, from vfs.FS, source string, to vfs.FS, target string) {
	info := must.Get(from.Stat(source))(t)
	if info.IsDir() {
		must.OK(t, to.MkdirAll(target, 0o700))
		for _, name := range must.Get(from.ReadDir(source))(t) {
			copyTree(t, from, filepath.Join(source, name), to, filepath.Join(target, name))
		}
		return
	}
	in := must.Get(from.OpenFile(source, os.O_RDONLY, 0))(t)
	defer in.Close()
	out := must.Get(to.OpenFile(target, os.O_RDWR|os.O_CREATE, 0o600))(t)
	defer out.Close()
	must.Get(io.Copy(io.NewOffsetWriter(out, 0), io.NewSectionReader(in, 0, info.Size())))(t)
}
