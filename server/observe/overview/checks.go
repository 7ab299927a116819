package overview

import (
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/cluster/fitness"
)

// check detects one kind of finding. run adds the findings, and Evaluate sets their kind.
type check struct {
	kind   Kind
	traits trait
	run    func(*Report)
}

type trait uint8

const (
	warning   trait = 0
	bad       trait = 1 << iota // it always affects clients or data; see Finding.Bad
	fault                       // it blocks or slows running nodes; see Report.Faults
	tolerated                   // it can be permanent or is already repaired, so the report still counts as healthy
)

// checks lists all health checks in display order. Problems that can cause an outage rank above late groups.
var checks = []check{
	{Leaderless, bad, (*Report).checkLeaders},
	{Refuses, warning, (*Report).checkWrites},
	{"certificate-ended", bad, eachNode(func(r *Report, n *Node) Finding {
		return when(!n.CertEnds.IsZero() && !n.CertEnds.After(r.At), "has an expired TLS certificate",
			"Clients that verify it cannot connect. Replace the certificate file; no restart is needed.")
	})},
	{Down, bad, eachNode((*Report).checkDown)},
	{"disk-stalled", bad | fault, eachNode(func(_ *Report, n *Node) Finding {
		return when(n.stalled(), "has a stalled disk: a write has been waiting for "+display.Short(n.DiskFault.Latency), diskRemedy)
	})},
	{"link-broken", bad | fault, linksThatAre(fitness.Broken)},
	{"command-running", fault, eachNode(func(_ *Report, n *Node) Finding {
		return when(n.Running > 0 && !n.Writes.Refused(),
			"has been running a command or script for "+display.Short(n.Running),
			"Other commands on its partition wait. SLOWLOG GET lists it when it has finished.")
	})},
	{"partition-clock-offset", bad, (*Report).checkPartitionClocks},
	{"system-clock-offset", warning, eachNode(func(_ *Report, n *Node) Finding {
		offset := seconds(n.Clocks.System)
		return when(offset.Abs() > stats.ClockTolerance,
			"has a system clock that is "+display.Offset(offset)+" other nodes",
			"Check its time synchronization.")
	})},
	{"shards-unavailable", bad, (*Report).checkTopics},
	{"replicas-differ", bad, eachNode(func(_ *Report, n *Node) Finding {
		return when(n.Differing > 0,
			"has "+display.Count(n.Differing, "replica", "replicas")+" that diverged from the other replicas",
			"The node repairs them automatically. Keep its log and report this as a bug.")
	})},
	{"unsafe-to-stop", bad, eachNode(func(_ *Report, n *Node) Finding {
		return when(n.UnsafeToStop, "may not start again if it stops now: its log can need lost pack files until it has taken a snapshot",
			"Keep it running until this warning ends. The snapshot needs free disk space, and a pause in any split or merge, which is automatic.")
	})},
	{"snapshots-lost", bad, eachNode(func(_ *Report, n *Node) Finding {
		return when(n.SnapshotsUnreplaced, "has missing or damaged snapshot files, and may not start again if it stops now",
			"Keep it running until it has replaced them, which needs free disk space.")
	})},
	{"old-entries-damaged", bad, (*Report).checkColdEntries},
	{"retention-zero", bad, (*Report).checkZeroLimits},
	{"disk-slow", fault, eachNode(func(_ *Report, n *Node) Finding {
		return when(n.DiskFault.Condition == fitness.Slow,
			"has a slow disk: a read or write takes "+display.Short(n.DiskFault.Latency), diskRemedy)
	})},
	{"link-flapping", fault, linksThatAre(fitness.Flapping)},
	{"disk-low", warning, eachNode(func(r *Report, n *Node) Finding {
		return when(n.DiskLow && !n.Refuses,
			"has "+display.Bytes(n.DiskFree)+" of free disk space, not enough for "+n.needsDiskFor(),
			"Free up space, or writes will be rejected"+n.fullIn(r.At)+".")
	})},
	{"disk-fills", warning, eachNode(func(r *Report, n *Node) Finding {
		return when(n.fills() && !n.DiskLow && !n.Refuses,
			"will run out of disk space"+n.fullIn(r.At)+" at the current rate",
			"Free space: "+display.Bytes(n.DiskFree)+". Free up more, or writes will be rejected when the disk is full.")
	})},
	{"snapshot-failed", warning, eachNode(func(_ *Report, n *Node) Finding {
		return when(n.SaveFailed, "failed to write its last snapshot",
			"The write-ahead log keeps growing, and a restart will take longer. See the node's log for the cause.")
	})},
	{"indexing-waits", warning, (*Report).checkWaitingIndexes},
	{"release-waits", warning, eachStreamWarning(func(_ *Report, w *stats.GroupWarning) Finding {
		return when(w.ReleaseAwaitsMemory, "releases the steps of its workflows only as fast as workers take them, because memory is nearly full",
			"Each step gets a copy of a large result. Start more workers, or raise maxmemory.")
	})},
	{"history-large", warning, eachStreamWarning(func(r *Report, w *stats.GroupWarning) Finding {
		return when(r.isLargePart(w.HistoryBytes), "has a history of "+display.Bytes(w.HistoryBytes)+", and memory is nearly full",
			"Use XQ.ALTER to lower its HISTORYBYTES, which drops the oldest results and records, or raise maxmemory. Trimming the stream does not free them.")
	})},
	{"workflows-large", warning, eachStreamWarning(func(r *Report, w *stats.GroupWarning) Finding {
		return when(r.isLargePart(w.WorkflowBytes),
			"uses "+display.Bytes(w.WorkflowBytes)+" for unfinished workflows and the results that their steps wait for, and memory is nearly full",
			"Let the workflows finish, cancel the blocked ones with millrace workflow cancel --blocked, or raise maxmemory. Trimming the stream does not free them.")
	})},
	{"memory-low", warning, eachNode(func(r *Report, n *Node) Finding {
		return when(n.MemoryLow && n.Writes.State != WritesNoMemory,
			"is using "+display.Bytes(n.Memory)+" of its "+display.Bytes(n.MaxMemory)+" memory limit",
			r.memoryRemedy())
	})},
	{"old-entries-behind", warning, eachNode(func(_ *Report, n *Node) Finding {
		return when(n.ColdEntries.Behind >= maxPacksBehind,
			"is receiving entries faster than it can move cold entries to disk",
			"Writes will be rejected when memory is full. Check its log and the disk's throughput.")
	})},
	{"no-side-leads", bad, (*Report).checkPrimary},
	{"backups-lost", warning, (*Report).checkArchiveLoss},
	{"archive-late", warning, (*Report).checkArchiveLag},
	{StandbyLate, warning, (*Report).checkStandbyLag},
	{"operation-stalled", warning, (*Report).checkPartitions},
	{"stream-full", warning, (*Report).checkFullStreams},
	{"entries-missed", warning, eachGroupWarning(func(w *stats.GroupWarning) Finding {
		return when(w.Missed > 0, "has missed up to "+display.Count(int(w.Missed), "entry", "entries")+": retention deleted what it had not finished",
			"Start or add consumers, or raise the limit. To keep such entries, use XQ.ALTER to add ACKED. If the group is abandoned, delete it. "+
				"This warning ends an hour after the last such deletion.")
	})},
	{Late, bad, (*Report).checkLateGroups},
	{"jobs-time-out", warning, (*Report).checkTimeouts},
	{"job-type-unserved", warning, eachGroupWarning(func(w *stats.GroupWarning) Finding {
		return when(w.UnservedType != "", "has had no delivery of its jobs of type "+w.UnservedType.Short()+" for over 5 minutes", unservedAdvice)
	})},
	{"jobs-returned", warning, eachGroupWarning(func(w *stats.GroupWarning) Finding {
		return when(w.Circling != "", "has jobs that workers keep returning without an attempt, such as "+w.Circling+": "+w.CirclingError.String(),
			"If no worker knows their type, deploy one and retry them, or cancel them with millrace job cancel --filter type=NAME.")
	})},
	{"entry-fails", warning, (*Report).checkFailingEntries},
	{CrossSlot, warning, (*Report).checkCrossSlot},
	{Importing, warning, (*Report).checkImport},
	{DeadLetters, warning, (*Report).checkDeadLetters},
	{"jobs-parked", warning, eachGroupWarning(func(w *stats.GroupWarning) Finding {
		return when(w.Parked > 0, "has "+display.Count(w.Parked, "parked job", "parked jobs"),
			"They failed permanently. Retry or cancel them in the console or with millrace job, or set DEADLETTER to move them to a dead-letter queue.")
	})},
	{JobsBlocked, warning, eachGroupWarning(func(w *stats.GroupWarning) Finding {
		return when(w.Blocked > 0, DescribeBlocked(w.Blocked),
			"List them in the console, or with "+scheduledJobsCommand(w)+". Retry or redrive a dependency that is parked or dead. "+
				"Otherwise cancel the blocked job, or retry it by its name, which runs it without that result and cannot be undone.")
	})},
	{"workflows-blocked", warning, eachStreamWarning(func(_ *Report, w *stats.GroupWarning) Finding {
		return when(w.BlockedWorkflows > 0, "has "+display.Count(w.BlockedWorkflows, "workflow", "workflows")+" with a dead or parked step",
			"Such a workflow stays in memory until you retry or cancel it. List them in the console, or with millrace workflow list --blocked.")
	})},
	{"awaited-group-missing", warning, eachGroupWarning(func(w *stats.GroupWarning) Finding {
		return when(w.Awaiting > 0, "does not exist, but is named after AFTER by "+display.Count(w.Awaiting, "scheduled job", "scheduled jobs"),
			"Start its workers. If the name is wrong, cancel these jobs, and add them again under new names.")
	})},
	{"retention-held", warning, eachGroupWarning(func(w *stats.GroupWarning) Finding {
		return when(w.HeldLimit != "" && w.FullBy == "", "holds its stream beyond "+w.HeldLimit+", because retention keeps unfinished jobs", HeldAdvice)
	})},
	{"retention-blocked", warning, (*Report).checkBlockedRetention},
	{"age-limits-stalled", warning, (*Report).checkStalledAgeLimits},
	{"compaction-held", warning, eachGroupWarning(func(w *stats.GroupWarning) Finding {
		return when(w.HoldsCompaction, "holds back compaction: it has not acknowledged replaced entries that are older than COMPACTAFTER",
			"The stream keeps them until it has. Start its consumers, finish its pending entries, or delete the group.")
	})},
	{"unique-disabled", warning, eachGroupWarning(func(w *stats.GroupWarning) Finding {
		return when(w.DisablesUnique, "turns off UNIQUEBY for its stream, because it filters on another field",
			"Every XADD adds a job. Remove that FILTER, or give the group its own stream.")
	})},
	{"compaction-unordered", warning, eachGroupWarning(func(w *stats.GroupWarning) Finding {
		field := w.ReordersKey.Short()
		return when(w.ReordersKey != "", "is a work queue on a compacted stream, but is not ordered by "+field,
			"A retry can arrive after a later change or deletion of its key, and undo it. Use XQ.ALTER to set ORDERBY "+field+" on the group, in place of any other order.")
	})},
	{"snapshots-replaced", tolerated, eachNode(func(r *Report, n *Node) Finding {
		age := r.At.Sub(n.SnapshotsLost)
		return when(!n.SnapshotsUnreplaced && !n.SnapshotsLost.IsZero() && age < time.Hour,
			"found missing or damaged snapshot files "+display.Age(max(age, 0))+" ago, and has replaced them",
			"No data was lost. Check its disk, and whether another program changes its data directory.")
	})},
	{"archive-gap", warning, (*Report).checkArchiveGap},
	{"backup-late", warning, (*Report).checkBackups},
	{"backup-left", warning, eachNode(func(_ *Report, n *Node) Finding {
		return when(n.Backups.Left, "is responsible for backups, but has no backup-to setting",
			"Another node takes them, with a delay. Use CONFIG SET to set backup-to on all nodes.")
	})},
	{"certificate-ends", warning, eachNode(func(r *Report, n *Node) Finding {
		return when(n.CertEnds.After(r.At) && n.CertEnds.Sub(r.At) < certificateWarning,
			"has a TLS certificate that expires on "+n.CertEnds.Format("2 January"),
			"Replace the certificate file; no restart is needed.")
	})},
	{"setting-overruled", warning, (*Report).checkSettings},
	{"older-version", warning, eachNode(func(r *Report, n *Node) Finding {
		return when(r.runsOtherVersion(*n), "runs version "+n.Version+", but the queried node runs "+r.Nodes[0].Version, "")
	})},
	{"node-tells-nothing", warning, eachNode(func(_ *Report, n *Node) Finding {
		return when(n.State == "up" && !n.Known && !n.stalled(), "has not reported its status",
			"It is starting or overloaded.")
	})},
	{"compaction-filtered", tolerated, eachGroupWarning(func(w *stats.GroupWarning) Finding {
		field := w.FiltersChanges.Short()
		return when(w.FiltersChanges != "", "filters a compacted stream on another field than "+field,
			"If a key's later change or tombstone does not match, the group keeps the old value. Filter on "+field+
				", or give all entries of a key the same value in the filtered field.")
	})},
	{"job-runs-long", tolerated, (*Report).checkLongRuns},
	{"future-ids", tolerated, (*Report).checkFutureIDs},
	{"link-slow", fault | tolerated, linksThatAre(fitness.Slow, unresponsive)},
}

func (k Kind) is(t trait) bool {
	return slices.ContainsFunc(checks, func(c check) bool { return c.kind == k && c.traits&t != 0 })
}

// when returns a finding if the condition holds, and otherwise the zero value.
func when(condition bool, says, more string) Finding {
	if !condition {
		return Finding{}
	}
	return Finding{Says: says, More: more}
}

// scheduledJobsCommand returns the command that lists a group's scheduled jobs. The command line uses only database 0.
func scheduledJobsCommand(w *stats.GroupWarning) string {
	if w.Database != 0 {
		return "XQ.JOBS"
	}
	return "millrace job list " + w.Stream.InShell() + " scheduled --group " + w.Group.InShell()
}

// eachNode checks each node. A node that is down, or runs an older version, has zero values.
func eachNode(test func(*Report, *Node) Finding) func(*Report) {
	return func(r *Report) {
		for i := range r.Nodes {
			if f := test(r, &r.Nodes[i]); f.Says != "" {
				f.About = r.about(&r.Nodes[i])
				r.add(f)
			}
		}
	}
}

// eachGroupWarning checks the groups that need an operator, even if their streams are not shown.
func eachGroupWarning(test func(*stats.GroupWarning) Finding) func(*Report) {
	return func(r *Report) {
		for _, w := range r.GroupWarnings {
			if f := test(&w); f.Says != "" {
				f.About, f.Database, f.Stream, f.Group = groupName(w.Stream, w.Group), w.Database, w.Stream, w.Group
				r.add(f)
			}
		}
	}
}

// eachStreamWarning is like eachGroupWarning for a warning that may have no group.
func eachStreamWarning(test func(*Report, *stats.GroupWarning) Finding) func(*Report) {
	return func(r *Report) {
		for _, w := range r.GroupWarnings {
			f := test(r, &w)
			if f.Says == "" {
				continue
			}
			f.About, f.Database, f.Stream, f.Group = w.Stream.Short(), w.Database, w.Stream, w.Group
			if w.Group != "" {
				f.About = groupName(w.Stream, w.Group)
			}
			r.add(f)
		}
	}
}
