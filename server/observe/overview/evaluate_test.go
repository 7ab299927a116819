package overview_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

var noon = time.Date(2026, 12, 20, 12, 0, 0, 0, time.Local)

// streamWith is a stream "payments" with these groups.
func streamWith(groups ...overview.Group) overview.Stream {
	return overview.Stream{Name: "payments", Length: 100, Groups: groups, InAll: len(groups)}
}

// backups returns the backups of a node whose last known backup has the given age.
func backups(age time.Duration) stats.BackupStatus {
	return stats.BackupStatus{Every: (6 * time.Hour).Seconds(), Last: noon.Add(-age)}
}

// archive sets the archive lag, in seconds, that the first nodes report. It returns the first node's archive state.
func archive(r *overview.Report, role string, behind ...float64) *stats.ArchiveStatus {
	for i, seconds := range behind {
		r.Nodes[i].Archive = stats.ArchiveStatus{Role: role, File: 7, Behind: seconds}
	}
	return &r.Nodes[0].Archive
}

func loss(r *overview.Report, ago time.Duration) {
	a := archive(r, "leads", 1)
	a.Loss, a.Lost = noon.Add(-ago), "a pack is missing"
}

var ready = overview.Writes{State: overview.WritesReady}

// shop returns the report of a healthy three-node cluster.
func shop() *overview.Report {
	r := &overview.Report{At: noon, InAll: 2, Streams: []overview.Stream{
		streamWith(overview.Group{Name: "ledger", InAll: 2, Consumers: []overview.Consumer{{Name: "ann"}, {Name: "bob"}}}), {Name: "clicks"},
	}}
	all := overview.Leader{Node: "a", Voters: []string{"a", "b", "c"}, Behind: map[string]uint64{"a": 0, "b": 0, "c": 0}}
	for _, id := range all.Voters {
		r.Nodes = append(r.Nodes, overview.Node{ID: id, Addr: id + ":1", Self: id == "a", State: "up", Since: noon.Add(-time.Hour), Version: "2", Known: true, Writes: ready})
	}
	second := all
	second.Partition = 1
	r.Leaders, r.Meta = []overview.Leader{all, second}, all
	return r
}

// late makes the shop's group late, with undelivered entries.
func late(r *overview.Report) *overview.Group {
	g := &r.Streams[0].Groups[0]
	g.Late, g.Behind, g.Lag = true, 480, 18240
	return g
}

// idleConsumer makes a consumer of the shop's group idle for the given minutes while it has pending entries.
func idleConsumer(r *overview.Report, at, minutes, holds int) {
	c := &r.Streams[0].Groups[0].Consumers[at]
	c.Idle, c.Away, c.Pending, c.Silent = float64(60*minutes), true, holds, holds > 0
}

// down marks a node of the shop as down.
func down(r *overview.Report, at int) {
	n := &r.Nodes[at]
	*n = overview.Node{ID: n.ID, Addr: n.Addr, State: "down", Since: noon.Add(-5 * time.Minute), Version: "2"}
	for i := range r.Leaders {
		r.Leaders[i].Behind = map[string]uint64{"a": 0, "b": 0, "c": 0}
		delete(r.Leaders[i].Behind, n.ID)
	}
}

// fills marks a node's disk as soon to be full.
func fills(r *overview.Report, at int) {
	n := &r.Nodes[at]
	n.DiskFree, n.DiskSize, n.DiskFull = 52e9, 500e9, noon.Add(9*time.Hour)
}

// refuse makes nodes of the shop refuse writes.
func refuse(r *overview.Report, f overview.Facts, nodes ...int) {
	for _, at := range nodes {
		r.Nodes[at].Writes, r.Nodes[at].Refuses = overview.WritesOf(&f), f.DiskFull
	}
}

// since sets how many minutes the first nodes have been refusing writes.
func since(r *overview.Report, minutes ...int) {
	for at, m := range minutes {
		r.Nodes[at].RefusedSince = noon.Add(-time.Duration(m) * time.Minute)
	}
}

// Each finding appears in the state that it describes, and not in a slightly different state.
func TestFindings(t *testing.T) {
	type shop = *overview.Report
	none := func(shop) {}
	tested := map[overview.Kind]bool{"future-ids": true, "link-slow": true, "job-runs-long": true} // these are healthy, and have tests of their own
	tested["compaction-filtered"] = true                                                           // see TestFilterOnACompactedStreamIsNamedButHealthy
	tested["snapshots-replaced"] = true                                                            // see TestReplacedSnapshotsAreReportedForAnHour
	for _, row := range []struct {
		kind   overview.Kind
		says   string
		state  func(shop)
		beside func(shop)
	}{
		{overview.Leaderless, "No client can write: no partition has a leader. A quorum (a majority of the nodes) must be up.", func(r shop) { r.Leaders[0].Node, r.Leaders[1].Node = "", "" }, func(r shop) { r.Leaders[0].Node = "" }},
		{overview.Leaderless, "Partition 1 has no leader: commands on its keys are blocked. A quorum (a majority of the nodes) must be up.", func(r shop) { r.Leaders[1].Node = "" }, none},
		{overview.Refuses, "No client can write: the disk is full. Free up disk space; no restart is needed.", func(r shop) { refuse(r, overview.Facts{DiskFull: true}, 0, 1, 2) }, func(r shop) { refuse(r, overview.Facts{DiskFull: true}, 0, 1) }},
		{overview.Refuses, "No client can write: the disk is full on a:1 and b:1.", func(r shop) {
			refuse(r, overview.Facts{DiskFull: true}, 0, 1)
			refuse(r, overview.Facts{FewDisks: []int{0}}, 2)
		}, func(r shop) { refuse(r, overview.Facts{DiskFull: true}, 0, 1) }},
		{overview.Refuses, "Clients cannot write on b:1: the disk is full.", func(r shop) { refuse(r, overview.Facts{DiskFull: true}, 1) }, func(r shop) { r.Nodes[1].DiskLow = true }},
		{overview.Refuses, "No client can write: writes have been waiting to commit for 7 seconds.", func(r shop) {
			refuse(r, overview.Facts{Oldest: 7 * time.Second}, 0)
			refuse(r, overview.Facts{Oldest: 6 * time.Second}, 1, 2)
		}, func(r shop) { refuse(r, overview.Facts{Oldest: 4 * time.Second}, 0, 1, 2) }},
		{overview.Refuses, "No client can write: maxmemory is reached.", func(r shop) { refuse(r, overview.Facts{NoMemory: true}, 0, 1, 2) }, func(r shop) { r.Nodes[0].MemoryLow = true }},
		{overview.Refuses, "Clients cannot write to some partitions: the disk is full on a:1 and b:1.", func(r shop) {
			r.Leaders[1].Slots, r.Leaders[1].Voters = "8192-16383", []string{"c"}
			refuse(r, overview.Facts{DiskFull: true}, 0, 1)
			refuse(r, overview.Facts{FewDisks: []int{0}}, 2)
		}, func(r shop) {
			r.Leaders[1].Slots = "8192-16383"
			refuse(r, overview.Facts{DiskFull: true}, 0, 1)
			refuse(r, overview.Facts{FewDisks: []int{0}}, 2)
		}},
		{overview.Refuses, "Clients cannot write to some partitions: maxmemory is reached on a:1.", func(r shop) {
			r.Leaders[1].Slots, r.Leaders[1].Voters, r.Leaders[1].Learners = "8192-16383", []string{"b"}, []string{"c"}
			refuse(r, overview.Facts{NoMemory: true}, 0)
			refuse(r, overview.Facts{PeerNoMemory: true}, 1, 2)
		}, func(r shop) {
			r.Leaders[1].Slots = "8192-16383"
			refuse(r, overview.Facts{NoMemory: true}, 0)
			refuse(r, overview.Facts{PeerNoMemory: true}, 1, 2)
		}},
		{overview.Refuses, "No client can write since 11:57: the disk is full on a:1 and b:1.", func(r shop) {
			refuse(r, overview.Facts{DiskFull: true}, 0, 1)
			refuse(r, overview.Facts{FewDisks: []int{0}}, 2)
			since(r, 9, 5, 3)
		}, func(r shop) { refuse(r, overview.Facts{DiskFull: true}, 0, 1, 2); since(r, 9, 5, 3) }},
		{overview.Refuses, "Clients cannot write on a:1 and b:1 since 11:55: the disk is full.", func(r shop) { refuse(r, overview.Facts{DiskFull: true}, 0, 1); since(r, 9, 5) }, func(r shop) { refuse(r, overview.Facts{DiskFull: true}, 0, 1); since(r, 9) }}, // b:1 does not report the time
		{overview.Leaderless, "No client can write since 11:57: no partition has a leader.", func(r shop) {
			r.Leaders[0].Node, r.Leaders[1].Node = "", ""
			refuse(r, overview.Facts{NoLeader: []int{0, 1}}, 0)
			since(r, 3)
		}, none},
		{"certificate-ended", "Node b:1 has an expired TLS certificate.", func(r shop) { r.Nodes[1].CertEnds = noon }, func(r shop) { r.Nodes[1].CertEnds = noon.Add(time.Hour) }},
		{overview.Down, "Node b:1 has been down since 11:55. Start it, or remove it if it is permanently lost.", func(r shop) { down(r, 1) }, func(r shop) { r.Nodes[1].State = "joining" }},
		{overview.Down, "Node b:1 is down. Start it", func(r shop) { down(r, 1); r.Nodes[1].Since = time.Time{} }, func(r shop) { down(r, 1) }},
		{overview.Down, "Node b:1 has been down since 11:55. Start it.\n", func(r shop) { down(r, 1); down(r, 2) }, func(r shop) { down(r, 1) }},
		{"replicas-differ", "Node b:1 has 2 replicas that diverged from the other replicas.", func(r shop) { r.Nodes[1].Differing = 2 }, none},
		{"disk-low", "Node b:1 has 40 GB of free disk space, not enough for the next snapshot.", func(r shop) { r.Nodes[1].DiskLow, r.Nodes[1].DiskFree = true, 40e9 }, func(r shop) { r.Nodes[1].DiskFree = 40e9 }},
		{"disk-low", "Node b:1 has 0 bytes of free disk space", func(r shop) { r.Nodes[1].DiskLow = true }, func(r shop) { r.Nodes[1].DiskLow = true; refuse(r, overview.Facts{DiskFull: true}, 1) }},
		{"disk-low", "writes will be rejected in 9 hours.", func(r shop) { r.Nodes[1].DiskLow = true; fills(r, 1) }, func(r shop) { fills(r, 1) }},
		{"disk-fills", "Node b:1 will run out of disk space in 9 hours at the current rate. Free space: 52 GB.", func(r shop) { fills(r, 1) }, func(r shop) { fills(r, 1); refuse(r, overview.Facts{DiskFull: true}, 1) }},
		{"unsafe-to-stop", "Node b:1 may not start again if it stops now", func(r shop) { r.Nodes[1].UnsafeToStop = true }, none},
		{"snapshots-lost", "Node b:1 has missing or damaged snapshot files", func(r shop) { r.Nodes[1].SnapshotsUnreplaced = true }, none},
		{"old-entries-damaged", "Node b:1 cannot read 9 entries in corrupt or missing pack files", func(r shop) {
			r.Nodes[1].ColdEntries = stats.ColdEntries{Damaged: 1, LostEntries: 9, Lost: []stats.LostRange{{Stream: "s", First: "1-1", Last: "5-1", Entries: 5}}}
		}, none},
		{"old-entries-damaged", "Writes are rejected in between. Otherwise delete", func(r shop) {
			r.Nodes[1].ColdEntries.LostEntries = 9
			r.Nodes[0].Archive = stats.ArchiveStatus{Role: "leads", BackTo: r.At}
		}, none},
		{"old-entries-damaged", "The archive and any standby may have the entries", func(r shop) {
			r.Nodes[1].ColdEntries.LostEntries = 9
			r.Nodes[0].Archive = stats.ArchiveStatus{Role: "leads"}
		}, none},
		{"old-entries-damaged", "Backup b1 may have the entries", func(r shop) {
			r.Nodes[1].ColdEntries.LostEntries = 9
			r.Nodes[0].Archive = stats.ArchiveStatus{Role: "leads", BackTo: r.At, Lacks: true}
			r.Nodes[0].Backups = stats.BackupStatus{Every: 3600, File: "b1", Last: r.At}
		}, none},
		{"old-entries-damaged", "fail. This standby restores the entries from the archive", func(r shop) {
			r.Nodes[1].ColdEntries.LostEntries = 9
			r.Nodes[1].Archive.Role = "follows"
		}, none},
		{"old-entries-damaged", "Node b:1 has corrupt or missing pack files", func(r shop) { r.Nodes[1].ColdEntries.Damaged = 1 }, none},
		{"old-entries-behind", "Node b:1 is receiving entries faster than", func(r shop) { r.Nodes[1].ColdEntries.Behind = 10 }, func(r shop) { r.Nodes[1].ColdEntries.Behind = 9 }},
		{"snapshot-failed", "Node b:1 failed to write its last snapshot.", func(r shop) { r.Nodes[1].SaveFailed = true }, none},
		{"memory-low", "Node b:1 is using 15 GB of its 16 GB memory limit.", func(r shop) { r.Nodes[1].MemoryLow, r.Nodes[1].Memory, r.Nodes[1].MaxMemory = true, 15e9, 16e9 }, func(r shop) { r.Nodes[1].Memory, r.Nodes[1].MaxMemory = 14e9, 16e9 }},
		{"memory-low", "memory limit", func(r shop) { r.Nodes[1].MemoryLow = true }, func(r shop) { r.Nodes[1].MemoryLow = true; refuse(r, overview.Facts{NoMemory: true}, 1) }},

		{overview.Late, "payments / ledger is 8 minutes behind (lag: 18,240 entries). ", func(r shop) { late(r) }, func(r shop) { late(r).Late = false }},
		{overview.Late, "entries). 224 entries are pending, the oldest for 19 minutes. ", func(r shop) { late(r).Pending = 224; late(r).Stuck = 1140 }, func(r shop) { late(r) }},
		{overview.Late, "payments / ledger has had unacknowledged entries for 5 minutes. Its consumers are still reading, ", func(r shop) { g := late(r); g.Behind, g.Lag, g.Stuck = 0, 0, 300 }, func(r shop) { late(r).Stuck = 300 }},
		{overview.Late, "It has no consumers.", func(r shop) { g := late(r); g.InAll, g.Consumers = 0, nil }, func(r shop) { late(r) }},
		{overview.Late, "Its consumers are reading, but are too few or too slow.", func(r shop) { late(r) }, func(r shop) { late(r); idleConsumer(r, 0, 7, 0) }},
		{overview.Late, "Its only consumer is reading, but too slowly.", func(r shop) { g := late(r); g.InAll, g.Consumers = 1, g.Consumers[:1] }, func(r shop) { late(r) }},
		{overview.Late, "Only 1 of its 2 consumers is still reading.", func(r shop) { late(r); idleConsumer(r, 0, 7, 0) }, func(r shop) { late(r); idleConsumer(r, 0, 7, 0); late(r).InAll = 200 }},
		{overview.Late, "No consumer has read since 11:53.", func(r shop) { late(r); idleConsumer(r, 0, 7, 0); idleConsumer(r, 1, 9, 0) }, func(r shop) { late(r); idleConsumer(r, 0, 7, 0) }},
		{overview.Late, "Consumer ann has been idle since 11:41, and holds 200 pending entries that no other consumer will receive.", func(r shop) { late(r); idleConsumer(r, 0, 19, 200) }, func(r shop) { late(r); idleConsumer(r, 0, 19, 0) }},
		{overview.Late, "Consumers ann and bob have been idle since 11:53, and hold 201 pending entries", func(r shop) { late(r); idleConsumer(r, 0, 19, 200); idleConsumer(r, 1, 7, 1) }, func(r shop) { late(r); idleConsumer(r, 0, 19, 200) }},
		{overview.Late, "will receive. No other consumer is reading.", func(r shop) { late(r); idleConsumer(r, 0, 19, 200); idleConsumer(r, 1, 7, 0) }, func(r shop) { late(r); idleConsumer(r, 0, 19, 200) }},
		{overview.Late, "ann has been idle since 11:41. Its pending entries will be redelivered", func(r shop) { late(r).Settings = []display.Text{"ACKWAIT", "30000"}; idleConsumer(r, 0, 19, 200) }, func(r shop) { late(r); idleConsumer(r, 0, 19, 200) }},
		{"entry-fails", "payments / ledger has delivered entry 5-0 12 times without an acknowledgment.", func(r shop) { g := &r.Streams[0].Groups[0]; g.Repeated, g.Times = "5-0", 12 }, none},
		{"entry-fails", "or cancel the job. An acknowledgment would count as its success.", func(r shop) {
			g := &r.Streams[0].Groups[0]
			g.Repeated, g.Times, g.Settings = "5-0", 12, []display.Text{"ACKWAIT", "30000"}
		}, none},
		{"jobs-time-out", "payments / ledger has jobs that keep outlasting its ACKWAIT", func(r shop) { r.Streams[0].Groups[0].TimesOut = true }, none},
		{"job-type-unserved", "s / g has had no delivery of its jobs of type mail for over 5 minutes. Start or add workers", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", UnservedType: "mail"}}
		}, none},
		{"jobs-returned", "s / g has jobs that workers keep returning without an attempt, such as 1-0: no handler. If no worker", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", Circling: "1-0", CirclingError: "no handler"}}
		}, none},
		{"retention-zero", "s deletes every entry, because it has MAXBYTES 0 and MAXAGE 0 without ACKED", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", ZeroLimits: "MAXBYTES MAXAGE"}}
		}, none},
		{"retention-blocked", "s deletes no entries, because its retention has ACKED", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", RetentionBlockedBy: "ACKED"}}
		}, none},
		{"retention-blocked", "because REFUSE does not exceed MAXLEN", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", RetentionBlockedBy: "REFUSE"}}
		}, none},
		{"age-limits-stalled", "s has a last ID so far in the future that MAXAGE and EXPIRE cannot take effect", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", StalledAgeLimits: "MAXAGE EXPIRE"}}
		}, none},
		{"compaction-held", "s / g holds back compaction", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", HoldsCompaction: true}}
		}, none},
		{"compaction-unordered", "s / g is a work queue on a compacted stream, but is not ordered by sku", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", ReordersKey: "sku"}}
		}, none},
		{"workflows-blocked", "s has 2 workflows with a dead or parked step", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", BlockedWorkflows: 2}}
		}, none},
		{"release-waits", "s releases the steps of its workflows only as fast as workers take them", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", ReleaseAwaitsMemory: true}}
		}, none},
		{"history-large", "s / g has a history of", func(r shop) {
			r.Nodes[0].MaxMemory, r.Nodes[0].MemoryLow = 1<<30, true
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", HistoryBytes: 64 << 20}, {Stream: "t", Group: "g", HistoryBytes: 2 << 20}}
		}, none},
		{"workflows-large", "s uses", func(r shop) {
			r.Nodes[0].MaxMemory, r.Nodes[0].MemoryLow = 1<<30, true
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", WorkflowBytes: 126 << 20}}
		}, none},
		{"indexing-waits", "s waits for memory to finish indexing for COMPACTBY", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", AwaitsMemory: true}}
		}, none},
		{"indexing-waits", "s / g waits for memory to sort its backlog", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", AwaitsMemory: true}}
		}, none},
		{"stream-full", "s is full and rejects new entries: it has reached REFUSE, and retention deletes none of its entries", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", FullBy: "REFUSE"}}
		}, none},
		{"stream-full", "s is full and rejects new entries: it has reached REFUSE, and group g has not finished its entries", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", FullBy: "REFUSE"}}
		}, none},
		{"entries-missed", "s / g has missed up to 100 entries: retention deleted what it had not finished", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", Missed: 100}}
		}, none},
		{"retention-held", "s / g holds its stream beyond MAXLEN, because retention keeps unfinished jobs", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", HeldLimit: "MAXLEN"}}
		}, none},
		{"unique-disabled", "s / g turns off UNIQUEBY", func(r shop) {
			r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", DisablesUnique: true}}
		}, none},
		{"awaited-group-missing", "s / g does not exist, but is named after AFTER by 2 scheduled jobs. Start", func(r shop) { r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", Awaiting: 2}} }, none},
		{"jobs-blocked", "s / g has 2 jobs that are blocked by a failed dependency. List them in the console, or with millrace job list s scheduled --group g.", func(r shop) { r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", Blocked: 2}} }, none},
		{"jobs-parked", "s / g has 2 parked jobs. They failed permanently. Retry", func(r shop) { r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", Parked: 2}} }, none},
		{overview.Importing, "The import from old is in sync. You can cut over now.", func(r shop) { addImport(r, overview.Following, 0) }, func(r shop) { addImport(r, overview.Following, 0).Silent = true }},
		{overview.Importing, "The import from old completed at 11:01.", func(r shop) { addImport(r, overview.Moved, 59) }, func(r shop) { addImport(r, overview.Moved, 59); r.At = noon.Add(time.Minute) }},
		{overview.DeadLetters, "dead has 17 dead letters, the latest at 11:00. Fix the cause, then redrive them. Delete those that are obsolete.", func(r shop) { deadLetters(r, time.Hour) }, func(r shop) { deadLetters(r, 25*time.Hour) }},
		{"backup-late", "No backup has completed for 13 hours (the interval is 6 hours).", func(r shop) { r.Nodes[0].Backups = backups(13 * time.Hour) }, func(r shop) { r.Nodes[0].Backups, r.Nodes[1].Backups = backups(13*time.Hour), backups(11*time.Hour) }},
		{"archive-late", "The archive is 40 seconds behind: SlowDown.", func(r shop) { archive(r, "leads", 40, 50, 60).Trouble = "SlowDown" }, func(r shop) { archive(r, "leads", 40, 3, 60).Trouble = "SlowDown" }},
		{"archive-late", "The archive cannot start: no bucket.", func(r shop) { a := archive(r, "leads", 1); a.File, a.Trouble = 0, "no bucket" }, func(r shop) { archive(r, "leads", 1).Trouble = "no bucket" }},
		{"archive-gap", "The archive has a gap from 5 minutes ago.", func(r shop) { archive(r, "leads", 1).Gap = noon.Add(-5 * time.Minute) }, func(r shop) { archive(r, "leads", 1) }},
		{"archive-gap", "The archive has a gap from 3 hours ago.", func(r shop) { a := archive(r, "leads", 1); a.Gap, a.Lacks = noon.Add(-3*time.Hour), true }, func(r shop) { archive(r, "leads", 1).Gap = noon.Add(-3 * time.Hour) }},
		{"backups-lost", "The archive lost files 5 minutes ago: a pack is missing.", func(r shop) { loss(r, 5*time.Minute) }, func(r shop) { loss(r, 3*time.Hour) }},
		{"operation-stalled", "Partition 1 cannot finish its split or merge: it waits.", func(r shop) { r.Leaders[1].Gives = &stats.SlotMigration{Waits: "it waits", Stalled: true} }, func(r shop) { r.Leaders[1].Gives = &stats.SlotMigration{Waits: "it waits"} }},
		{"operation-stalled", "Partition 1 cannot move its replicas: no space.", func(r shop) { r.Leaders[1].Moves = &stats.ReplicaMove{Waits: "no space"} }, func(r shop) { r.Leaders[1].Moves = &stats.ReplicaMove{} }},
		{overview.StandbyLate, "This standby is 50 seconds behind.", func(r shop) { archive(r, "follows", 3, 50, 4) }, func(r shop) { archive(r, "leads", 3, 50, 4) }},
		{"no-side-leads", "No cluster accepts writes: the primary was demoted.", func(r shop) { archive(r, "follows", 1).Demoted = true }, func(r shop) { archive(r, "follows", 1) }},
		{"no-side-leads", "This cluster is being demoted", func(r shop) { archive(r, "demotes", 1) }, func(r shop) { archive(r, "leads", 1) }},
		{"backup-left", "Node b:1 is responsible for backups, but has no backup-to setting.", func(r shop) { r.Nodes[1].Backups.Left = true }, func(r shop) { r.Nodes[1].Backups = backups(0) }},
		{"certificate-ends", "Node b:1 has a TLS certificate that expires on 23 December.", func(r shop) { r.Nodes[1].CertEnds = noon.Add(72 * time.Hour) }, func(r shop) { r.Nodes[1].CertEnds = noon.Add(720 * time.Hour) }},
		{overview.CrossSlot, "A client recently got CROSSSLOT for MSET in database 2", func(r shop) {
			r.Nodes[1].CrossSlot = overview.CrossSlotError{At: time.Unix(1, 0), Command: "MSET", Database: 2}
		}, none},
		{"setting-overruled", `Node b:1 has group-may-lag set to "1s" (millrace.yaml), but the value "60s"`, func(r shop) {
			r.Nodes[1].Overruled = []overview.Overruled{{Setting: "group-may-lag", Value: "60s", InsteadOf: "1s", From: "millrace.yaml"}}
		}, none},
		{"shards-unavailable", "clicks has 1 of 4 shards unavailable.", func(r shop) { r.Streams[1].Topic = &overview.Topic{InAll: 4, Missing: 1} }, func(r shop) { r.Streams[1].Topic = &overview.Topic{InAll: 4} }},
		{"command-running", "Node b:1 has been running a command or script for 3", func(r shop) { r.Nodes[1].Running = 3 }, none},
		{"disk-stalled", "Node b:1 has a stalled disk: a write has been waiting for 12 s.", diskFault("b", "stalled", 12), diskFault("b", "slow", 12)},
		{"disk-slow", "Node b:1 has a slow disk: a read or write takes 400 ms.", diskFault("b", "slow", 0.4), none},
		{"link-broken", "The link between b:1 and c:1 is broken.", linkFault("broken", "b-c"), linkFault("broken", "b>c")},
		{"link-broken", "The link from c:1 to b:1 is broken.", linkFault("broken", "c>b"), linkFault("broken", "b>c")},
		{"link-flapping", "The link between b:1 and c:1 is flapping.", linkFault("flapping", "b-c"), none},
		{overview.Down, "Start it", func(r shop) { down(r, 1) }, linkFault("broken", "a-b")},
		{"partition-clock-offset", "is 8 hours behind the system time.", func(r shop) { r.Nodes[1].Clocks.Partition = -28790 }, none},
		{"partition-clock-offset", "run millrace cluster sync-clock.", func(r shop) { r.Nodes[1].Clocks.Partition = 6 }, func(r shop) { r.Nodes[1].Clocks.Partition = 4 }},
		{"system-clock-offset", "Node b:1 has a system clock that is 10 minutes ahead of other nodes.", func(r shop) { r.Nodes[1].Clocks.System = 600 }, none},
		{"older-version", "Node b:1 runs version 1, but the queried node runs 2.", func(r shop) { r.Nodes[1].Version = "1" }, none},
		{"node-tells-nothing", "Node b:1 has not reported its status.", func(r shop) { r.Nodes[1].Known = false }, func(r shop) { down(r, 1) }},
	} {
		tested[row.kind] = true
		r, beside := newShop(row.state), newShop(row.beside)
		if text := findingsText(r); !strings.Contains(text, row.says) || !slices.ContainsFunc(r.Findings, func(i overview.Finding) bool { return i.Kind == row.kind }) || strings.Contains(r.Sentence, "Healthy") {
			t.Errorf("%s: %q is not in %q, under %q", row.kind, row.says, text, r.Sentence)
		}
		if text := findingsText(beside); strings.Contains(text, row.says) {
			t.Errorf("%s: %q is also in %q", row.kind, row.says, text)
		}
	}
	for _, kind := range overview.Kinds() {
		if !tested[kind] {
			t.Errorf("%s has no row", kind)
		}
	}
}

func TestFilterOnACompactedStreamIsNamedButHealthy(t *testing.T) {
	r := newShop(func(r *overview.Report) {
		r.GroupWarnings = []stats.GroupWarning{{Stream: "s", Group: "g", FiltersChanges: "sku"}}
	})
	if text := findingsText(r); !strings.Contains(text, "s / g filters a compacted stream on another field than sku") {
		t.Errorf("the findings are %q", text)
	}
	if !strings.HasPrefix(r.Sentence, "Healthy") {
		t.Errorf("the summary is %q", r.Sentence)
	}
}

func TestWaitingIndexGetsNoAdviceToTrim(t *testing.T) {
	r := newShop(func(r *overview.Report) {
		r.GroupWarnings = []stats.GroupWarning{{Stream: "s", AwaitsMemory: true}}
		r.Nodes[0].MemoryLow = true
	})
	if text := findingsText(r); strings.Contains(strings.ToLower(text), "trim") {
		t.Errorf("the findings are %q", text)
	}
}

func newShop(state func(*overview.Report)) *overview.Report {
	r := shop()
	state(r)
	r.Evaluate()
	return r
}

func findingsText(r *overview.Report) string {
	var b strings.Builder
	for _, i := range r.Findings {
		b.WriteString(i.About + " " + i.Text + "\n")
	}
	return b.String()
}

// deadLetters adds dead letters to the shop, the newest of which has the given age.
func deadLetters(r *overview.Report, ago time.Duration) {
	r.DeadLetters = []stats.DeadLetterStream{{Stream: "dead", Length: 17, Last: stats.IDTime(noon.Add(-ago).UnixMilli())}}
}

func TestHeadline(t *testing.T) {
	type shop = *overview.Report
	other := overview.Group{Name: "mail", Pending: 1, Stuck: 300, Late: true}
	for _, row := range []struct {
		name  string
		state func(shop)
		says  string
	}{
		{"new", func(r shop) { r.InAll, r.Streams = 0, nil }, "Ready: no streams yet."},
		{"new, and a node is down", func(r shop) { r.InAll, r.Streams = 0, nil; down(r, 1) }, "Node b:1 has been down since 11:55."},
		{"one group", func(shop) {}, "Healthy: accepting writes, no consumer group is lagging."},
		{"two groups", func(r shop) { r.Streams[0].InAll = 2 }, "Healthy: accepting writes, no consumer group is lagging."},
		{"no group", func(r shop) { r.Streams = r.Streams[1:]; r.InAll = 1 }, "Healthy: accepting writes, no consumer groups yet."},
		{"more streams than are shown", func(r shop) { r.InAll = 3 }, "Healthy: accepting writes, no consumer group is lagging."},
		{"a node does not tell whether clients can write", func(r shop) { r.Nodes[1].Writes = overview.Writes{} }, "Healthy: no consumer group is lagging."},
		{"a late group", func(r shop) { late(r) }, "payments / ledger is 8 minutes behind."},
		{"two late groups", func(r shop) {
			late(r)
			r.Streams[0].Groups = append(r.Streams[0].Groups, other)
			r.Streams[0].InAll = 2
		}, "payments / ledger is 8 minutes behind, and 1 other group is lagging."},
		{"more late groups than are shown", func(r shop) {
			late(r)
			r.Streams[0].Groups = append(r.Streams[0].Groups, other)
			r.Streams[0].InAll = 50
		}, "payments / ledger is 8 minutes behind, and at least 1 other group is lagging."},
		{"a node is down, and a group late", func(r shop) { late(r); down(r, 1) }, "Node b:1 has been down since 11:55, and payments / ledger is 8 minutes behind."},
		{"a node is down, and two groups are late", func(r shop) {
			late(r)
			down(r, 1)
			r.Streams[0].Groups = append(r.Streams[0].Groups, other)
			r.Streams[0].InAll = 2
		}, "Node b:1 has been down since 11:55, and 2 consumer groups are lagging."},
		{"no majority", func(r shop) { late(r); down(r, 1); down(r, 2); r.Leaders[0].Node, r.Leaders[1].Node = "", "" }, "No client can write: no partition has a leader, and payments / ledger is 8 minutes behind."},
		{"little disk, and a group is late", func(r shop) { late(r); r.Nodes[0].DiskLow, r.Nodes[0].DiskFree = true, 40e9 }, "Node a:1 has 40 GB of free disk space, not enough for the next snapshot, and payments / ledger is 8 minutes behind."},
		{"an old version, and letters", func(r shop) { r.Nodes[1].Version = "1"; deadLetters(r, time.Hour) }, "dead has 17 dead letters, the latest at 11:00."},
		{"a long name", func(r shop) { late(r); r.Streams[0].Name = display.Text(strings.Repeat("x", 5000)) }, strings.Repeat("x", 40) + "…" + strings.Repeat("x", 40) + " / ledger is 8 minutes behind."},
	} {
		if r := newShop(row.state); r.Sentence != row.says {
			t.Errorf("%s: %q, want %q", row.name, r.Sentence, row.says)
		}
	}
}

// Problems that can cause an outage rank above late groups, whichever is detected first.
func TestOrderOfFindings(t *testing.T) {
	r := newShop(func(r *overview.Report) {
		late(r)
		deadLetters(r, time.Hour)
		r.Nodes[0].DiskLow, r.Nodes[0].MemoryLow, r.Nodes[2].Version = true, true, "1"
		down(r, 1)
		refuse(r, overview.Facts{DiskFull: true}, 2)
	})
	var got []overview.Kind
	for _, i := range r.Findings {
		got = append(got, i.Kind)
	}
	if want := []overview.Kind{overview.Refuses, overview.Down, "disk-low", "memory-low", overview.Late, overview.DeadLetters, "older-version"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestNamesSurviveJSON(t *testing.T) {
	for _, name := range []display.Text{"", "payments", "\xff\x00", `\xff`, "</script>", "zahlung-ü"} {
		b, err := json.Marshal(name)
		if err != nil {
			t.Fatal(err)
		}
		var back display.Text
		if err := json.Unmarshal(b, &back); err != nil || back != name {
			t.Errorf("%q becomes %s, and that %q, %v", string(name), b, string(back), err)
		}
	}
}

func TestEveryPartitionOfAStalledSplitIsBlocked(t *testing.T) {
	r := shop()
	r.Leaders = append(r.Leaders, overview.Leader{Partition: 2, Node: "a"})
	r.Leaders[0].Slots = "0-16383"
	r.Leaders[0].Gives = &stats.SlotMigration{To: 1, Waits: "node c is down", Stalled: true}
	r.Evaluate()
	for _, l := range r.Leaders {
		if got := l.State(r.Addr); !strings.Contains(got, "blocked: node c:1 is down") {
			t.Errorf("partition %d: %s", l.Partition, got)
		}
	}
}

func TestHealthNamesLostVoters(t *testing.T) {
	r := shop()
	r.Nodes = append(r.Nodes, overview.Node{ID: "d", State: "up"}, overview.Node{ID: "e", State: "up"})
	r.Nodes[0].Writes = overview.WritesOf(&overview.Facts{NoLeader: []int{0}})
	r.Nodes[1].State, r.Nodes[2].State, r.Leaders[0].Node = "down", "down", ""
	r.Evaluate()
	if got := r.Lines(); got[0] != "A quorum needs 2 of the 3 voters, but b:1 and c:1 are down." {
		t.Errorf("got %q", got)
	}
}

func TestHealthReportsMigrationsAndStandbyLag(t *testing.T) {
	for _, c := range []struct {
		facts  overview.Facts
		want   string
		serves bool
	}{
		{overview.Facts{InTransit: time.Second}, "Clients can write", true},
		{overview.Facts{InTransit: time.Minute}, "stalled slot migration", true},
		{overview.Facts{InTransit: time.Minute, Rerouting: time.Minute}, "stalled slot migration", true},
		{overview.Facts{Rerouting: time.Second}, "Clients can write", true},
		{overview.Facts{Rerouting: time.Minute}, "rerouting to another replica", true},
		{overview.Facts{Standby: true, StandbyCatchesUp: true, StandbyLag: 5 * time.Minute}, "catching up, and is 5 minutes behind", false},
		{overview.Facts{Standby: true, StandbyLag: 5 * time.Minute}, "5 minutes behind", true},
	} {
		if w := overview.WritesOf(&c.facts); !strings.Contains(w.String(), c.want) || w.Serves() != c.serves {
			t.Errorf("%s (serves: %t), want %q", w, w.Serves(), c.want)
		}
	}
}

func TestLongJobIsNamedAndNeedsNoMoreConsumers(t *testing.T) {
	r := newShop(func(r *overview.Report) {
		r.Streams[0].Groups[0].LongRun = stats.LongRun{ID: "1-0", Consumer: "ann", Seconds: 7200}
	})
	const says = "has been running job 1-0 at ann for 2 hours. If it hangs"
	if text := findingsText(r); !strings.Contains(text, says) || !strings.Contains(r.Sentence, "Healthy") {
		t.Errorf("%q is not in %q, under %q", says, text, r.Sentence)
	}
	g := r.Streams[0].Groups[0]
	g.Settings, g.Behind, g.InAll, g.Consumers = []display.Text{"ACKWAIT", "1000"}, 7200, 1, []overview.Consumer{{Name: "ann", Pending: 1}}
	if cause := g.Cause(noon); !strings.Contains(cause, says) || strings.Contains(cause, "more consumers") {
		t.Errorf("the cause of its lag is %q", cause)
	}
}
