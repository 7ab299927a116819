package damage

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/snapshot"
)

// replacedWithin is how long a running node may take to replace a damaged snapshot.
const replacedWithin = 30 * time.Second

// Only the snapshots of such a partition have the term of its last log entry.
func TestPartitionWithoutALogReplacesItsSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := stoppedSite(t, servertest.InPartitions(3), shortLog)
		must.OK(t, s.start())
		s.run("SET a idle")
		servertest.AddEntries(t, s.Client, "b", 1, 600)
		s.run("SAVE", "SAVE")
		for _, path := range slices.Concat(s.intactSnapshots()...) {
			must.OK(t, s.disk.Remove(path))
		}
		s.awaitReplacement()
		s.kill()
		must.OK(t, s.start())
		s.Expect(t, "GET a => ^idle$\nXLEN b => ^600$")
	})
}

// intactSnapshots returns the paths of each Raft group's intact snapshots, newest first.
func (s *site) intactSnapshots() (groups [][]string) {
	image := s.disk.KillProcess()
	for _, group := range must.Get(snapshot.Groups(image, s.dir))(s.t) {
		var paths []string
		for _, info := range must.Get(snapshot.OpenReadOnly(image, s.dir, group))(s.t).List() {
			paths = append(paths, filepath.Join(s.dir, "snapshots", fmt.Sprint(group), info.ID+".snap"))
		}
		if paths != nil {
			groups = append(groups, paths)
		}
	}
	return groups
}

// damageSnapshots damages the newest snapshot of each group, and mostly the older one too.
func (s *site) damageSnapshots(rng *rand.Rand) {
	for _, paths := range s.intactSnapshots() {
		for i, path := range paths {
			if i == 0 || rng.IntN(4) > 0 {
				s.harm(rng, path)
			}
		}
	}
}

// awaitReplacement waits as long as a replacement may take. Health must then report it, unless
// regular snapshots have displaced the damaged ones before the node noticed them.
func (s *site) awaitReplacement() {
	logged := len(s.log.String())
	time.Sleep(replacedWithin)
	if strings.Contains(s.log.String()[logged:], "snapshot-lost") && s.finding("snapshots-replaced") == "" {
		s.t.Errorf("health does not report the replacement: %+v", s.overview().Findings)
	}
}

// restartWithDamagedSnapshots checks that a node without other damage needs no help to start.
func (o *operator) restartWithDamagedSnapshots() {
	o.work(o.rng.IntN(30))
	switch o.rng.IntN(3) {
	case 0:
		o.damageSnapshots(o.rng)
		o.stop()
	case 1:
		o.damageSnapshots(o.rng)
		o.awaitReplacement()
		o.kill()
	default: // a stopped node needs one intact snapshot
		o.end()
		single := func(paths []string) bool { return len(paths) < 2 }
		for _, paths := range slices.DeleteFunc(o.intactSnapshots(), single) {
			o.harm(o.rng, paths[o.rng.IntN(2)])
		}
	}
	must.OK(o.t, o.start())
}
