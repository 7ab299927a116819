package overview_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/server/observe/overview"
)

// The rows are ordered worst first: a row's text is shown even if later rows apply too.
func TestWritesOf(t *testing.T) {
	rows := []struct {
		holds func(*overview.Facts)
		state overview.WriteState
		says  string
	}{
		{func(f *overview.Facts) { f.Silent = 41 * time.Second }, "hangs", "the node has not responded to its own PING for 41 seconds. Restart it."},
		{func(f *overview.Facts) { f.Stops, f.Leaves = true, true }, "stopping", "the node is leaving its cluster. Use another node."},
		{func(f *overview.Facts) { f.Stops, f.Leaves = true, false }, "stopping", "the node is shutting down. Use another node."},
		{func(f *overview.Facts) { f.Halted = true }, "no-leader", "the log needs damaged cold entries, and no reachable node has a copy. Start any node that is down, " +
			"or put the pack files back and restart. If there is an archive, promote a standby or restore the archive. " +
			"Otherwise restore a backup, or stop all nodes and run millrace recover with all their data directories, which deletes those entries."},
		{func(f *overview.Facts) { f.Damaged = true }, "starting", "the node is waiting for other nodes' copies of damaged cold entries. " +
			"Start any node that is down, and check again in a minute."},
		{func(f *overview.Facts) { f.Starts, f.Reached, f.Members, f.Founders = true, 1, 9, 9 }, "starting", "the new cluster is waiting for its 9 nodes to join. Check that all nodes in join are running."},
		{func(f *overview.Facts) { f.Starts, f.Reached, f.Members = true, 1, 3 }, "starting", "the node can reach only 1 of the 3 nodes in its cluster. Start the other nodes."},
		{func(f *overview.Facts) { f.Starts, f.Read, f.Members = true, 40, 0 }, "starting", "the node is starting and has loaded 40% of its data. Wait for it to finish."},
		{func(f *overview.Facts) { f.ReplacedBy = "5e" }, "replaced", "cluster 5e was promoted to primary. Point clients to that cluster. Keep this cluster's data directories: " +
			"they may hold acknowledged writes that the other cluster lacks. To make this cluster its standby, start these nodes with new data directories and --follow."},
		{func(f *overview.Facts) { f.Sidelined = true }, "disk", "the disk has not responded for 7 seconds. Check the disk."},
		{func(f *overview.Facts) { f.BrokenIn, f.BrokenOut = 1, 1 }, "no-leader", "this node is cut off from 1 running node. Use another node, and check firewalls and routes between the cluster addresses."},
		{func(f *overview.Facts) { f.BrokenIn, f.BrokenOut = 0, 2 }, "no-leader", "this node cannot connect to 2 running nodes. Use another node, and check firewalls and routes between the cluster addresses."},
		{func(f *overview.Facts) { f.BrokenIn = 2 }, "no-leader", "2 running nodes cannot connect to this node. Use another node, and check firewalls and routes between the cluster addresses."},
		{func(f *overview.Facts) { f.NoLeader = []int{0, 2} }, "no-leader", "partitions 0, 2 have no leader. Start the nodes that are down."},
		{func(f *overview.Facts) { f.NoLeader = []int{2} }, "no-leader", "partition 2 has no leader. Start the nodes that are down."},
		{func(f *overview.Facts) { f.DiskFull = true }, "disk", "the disk is full. Free up disk space; no restart is needed."},
		{func(f *overview.Facts) { f.DiskStill = 7 * time.Second }, "disk", "the disk has not responded for 7 seconds. Check the disk."},
		{func(f *overview.Facts) { f.CatchesUp = true }, "disk", "the disk was full, and the node is catching up with the other nodes. Wait for it to finish."},
		{func(f *overview.Facts) { f.Standby = true }, "standby", "this is a standby. Send writes to the primary, or promote this cluster."},
		{func(f *overview.Facts) { f.ArchiveLate = true }, "archive", "the archive lag exceeds backup-log-within. Restore access to backup-to."},
		{func(f *overview.Facts) { f.FewDisks = []int{1} }, "disks", "too few nodes can store writes for a quorum. Free up space on full disks, and start any nodes that are down."},
		{func(f *overview.Facts) { f.Running = 6 * time.Second }, "waiting", "a command or script has been running for 6 seconds. Wait for it to finish; SLOWLOG GET then lists it."},
		{func(f *overview.Facts) { f.Oldest = 6 * time.Second }, "waiting", "writes have been waiting to commit for 6 seconds. Check the nodes for overload, the leader's disk, and the network between the nodes."},
		{func(f *overview.Facts) { f.NoMemory = true }, "memory", "maxmemory is reached. Acknowledge and trim entries, or raise maxmemory."},
		{func(f *overview.Facts) { f.Paused = "12:04:10" }, "paused", "CLIENT PAUSE is in effect until 12:04:10. CLIENT UNPAUSE ends a WRITE pause; an ALL pause must expire."},
	}
	var f overview.Facts
	if w := overview.WritesOf(&f); w.State != "ready" || w.Refused() || !w.Serves() || w.String() != "Clients can write." {
		t.Errorf("without a fact: %+v", w)
	}
	for _, row := range slices.Backward(rows) {
		row.holds(&f)
		w := overview.WritesOf(&f)
		if w.State != row.state || w.String() != "Clients cannot write here: "+row.says || !w.Refused() || !slices.Contains(overview.WriteStates, w.State) {
			t.Errorf("%s: %v, want %s: %s", w.State, w, row.state, row.says)
		}
		if serves := slices.Index(overview.WriteStates, w.State) > slices.Index(overview.WriteStates, overview.WritesNoDisk); w.Serves() != serves {
			t.Errorf("%s serves: %v", w.State, w.Serves())
		}
	}
}

func TestSlowDisksAreNotAnsweredAtOnce(t *testing.T) {
	if w := overview.WritesOf(&overview.Facts{Silent: 29 * time.Second, DiskStill: 4 * time.Second, Oldest: 4 * time.Second}); w.Refused() {
		t.Errorf("%+v", w)
	}
}

func TestLowDiskServesUnlessOtherNodesAcceptWrites(t *testing.T) {
	for name, row := range map[string]struct {
		facts  overview.Facts
		serves bool
	}{
		"standalone": {overview.Facts{DiskLow: true, Standalone: true}, true},
		"a quorum":   {overview.Facts{DiskLow: true, FewDisks: []int{0}}, true},
		"a minority": {overview.Facts{DiskLow: true}, false},
		"a full log": {overview.Facts{DiskLow: true, DiskFull: true, Standalone: true}, false},
	} {
		if w := overview.WritesOf(&row.facts); w.State != overview.WritesNoDisk || w.Serves() != row.serves {
			t.Errorf("%s: %+v, serves: %t", name, w, w.Serves())
		}
	}
}

func TestTrimmingIsAdvisedOnlyIfItCanHelp(t *testing.T) {
	for little, want := range map[bool]string{
		false: "Free up disk space, or trim streams through another node; no restart is needed",
		true:  "Free up disk space, because trimming streams would not free enough; no restart is needed",
	} {
		if w := overview.WritesOf(&overview.Facts{DiskLow: true, LittleData: little}); w.Do != want || w.Serves() {
			t.Errorf("with little data %t: %+v", little, w)
		}
	}
}

func TestFullDisksAreNamedWhenTheyLeaveNoLeader(t *testing.T) {
	for full, want := range map[bool]overview.WriteState{false: overview.WritesFewDisks, true: overview.WritesNoDisk} {
		w := overview.WritesOf(&overview.Facts{NoLeader: []int{0}, FewDisks: []int{0}, DiskFull: full})
		if w.State != want || !strings.HasPrefix(w.Do, "Free up") {
			t.Errorf("%s: %v", w.State, w)
		}
	}
}

func TestFullDisksDoNotHideAnotherPartitionWithoutALeader(t *testing.T) {
	w := overview.WritesOf(&overview.Facts{NoLeader: []int{0, 1}, FewDisks: []int{0}})
	if w.Serves() || w.Why != "partition 1 has no leader" {
		t.Errorf("%s: %v", w.State, w)
	}
}
