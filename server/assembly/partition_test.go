package assembly

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// A partition without writes does not keep the log of the others from being deleted, and stays
// usable.
func TestIdlePartitionDoesNotPinTheLog(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk, smallSnapshots, servertest.InPartitions(4), debugAllowed)
	c := dial(t, p)
	limit := 0
	for range 200 {
		c.Must(t, "XADD big MAXLEN 5 * f "+strings.Repeat("y", 9<<10))
		must.OK(t, p.partitions.Snapshotter.TakeDue(t.Context()))
		limit = max(limit, p.disk.Log.Stats().Segments)
	}
	const enough = 8 // the log has filled 30 of 64 KiB
	if limit > enough {
		t.Errorf("up to %d segments, want %d at most", limit, enough)
	}
	before := c.Must(t, "DEBUG DIGEST")
	must.OK(t, p.stop(t))
	p = start(t, disk, smallSnapshots, debugAllowed)
	if after := dial(t, p).Must(t, "DEBUG DIGEST"); after != before {
		t.Errorf("digest %v after the restart, was %v", after, before)
	}
}

// A directory keeps the number of partitions that it was made with. A later start with another number
// does not change it, and CONFIG GET shows the real one.
func TestDirectoryKeepsItsPartitions(t *testing.T) {
	disk := newDisk()
	for _, asked := range []int{4, 1, 2, 8} {
		p := start(t, disk, servertest.InPartitions(asked))
		if n := len(p.partitions.All()); n != 4 {
			t.Fatalf("%d partitions with --partitions %d, want 4", n, asked)
		}
		if n := p.live.Config().Partitions; n != 4 {
			t.Errorf("the setting says %d with --partitions %d, want 4", n, asked)
		}
		must.OK(t, p.stop(t))
	}
}

func debugAllowed(c *config.Config) { c.EnableDebugCommand = config.DebugYes }

// Examine and DumpLog show which group each part of the log belongs to.
func TestToolsKnowAllGroups(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := start(t, vfs.OS(), servertest.InPartitions(3), func(c *config.Config) { c.Dir, c.LogSegmentBytes = dir, 1<<20 })
	c := dial(t, p)
	for i := range 9 {
		c.Must(t, fmt.Sprint("XADD stream", i, " 1-1 f v"))
	}
	c.Must(t, "SAVE")
	must.OK(t, p.stop(t))
	var dump, one strings.Builder
	check := must.Get(offline.Examine(dir))(t)
	all := offline.DumpOptions{Group: -1, To: math.MaxUint64}
	must.OK(t, offline.DumpLog(dir, all, &dump))
	must.OK(t, offline.DumpLog(dir, offline.DumpOptions{Group: 2, To: all.To}, &one))
	for _, want := range []string{"3 partitions, in Raft groups 1 to 3", "group 1: ", "group 3: ", "of group 2: index"} {
		if !strings.Contains(check.String(), want) {
			t.Errorf("check says nothing of %q:\n%s", want, check)
		}
	}
	entries := strings.Count(dump.String(), "XADD")
	part := strings.Count(one.String(), "XADD")
	if entries != 9 || part == 0 || part == 9 || !strings.Contains(dump.String(), "group 3, ") || strings.Contains(one.String(), "group") {
		t.Errorf("%d commands of all groups, %d of group 2:\n%s", entries, part, &dump)
	}
}
