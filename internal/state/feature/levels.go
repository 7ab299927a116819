package feature

// The lowest and the highest level that this binary supports.
const (
	First  = 1
	Newest = uint32(len(Versions) - 1)
)

// Floor is the lowest level at which a primary serves. A node replays older logs at their levels, and
// then raises them to this one, at which the previous release can still open them.
const Floor = 8

// FloorOf returns the floor of the release whose highest level is knows. Those up to 0.8.0 have none.
func FloorOf(knows uint32) uint32 {
	if knows <= Floor {
		return First
	}
	return Floor
}

// Versions maps each level to the release that introduced it. A release gets one level for all of its additions to the log.
// Compare levels, never these names: as text, 0.10.0 sorts before 0.9.0.
var Versions = [...]string{
	1: "0.1.0", 2: "0.2.0", 3: "0.3.0", 4: "0.4.0", 5: "0.5.0",
	6: "0.6.0", 7: "0.7.0", 8: "0.8.0", 9: "0.9.0", 10: "0.10.0",
}

// VersionOf returns the release that introduced a level, for a message.
func VersionOf(level uint32) string {
	if level <= Newest {
		return Versions[level]
	}
	return "a newer version"
}

// The gated behaviors, by level. Each sentence is true from that level on.
const (
	Queues           = 2 // Groups can be work queues, and maintenance applies their settings.
	Collections      = 2 // Keys can be hashes, lists, sets and sorted sets.
	GroupCounters    = 2 // Groups count deliveries and acknowledgments.
	ExactEntriesRead = 2 // A group's entries-read is derived from the stream where possible, and cannot be set above the entries added.
	IDMPByClock      = 2 // IDMP records expire by the clock instead of by entry IDs.
	TrimDropsOldRefs = 2 // A trim with DELREF also drops the references to entries that were deleted earlier.
	Users            = 2 // Changes to users are replicated.

	Commands030      = 3 // Scripts get the commands, options and RESTORE payloads that 0.3.0 added.
	Lua030           = 3 // Scripts run with the Lua fixes of 0.3.0, with os.clock near real time, and with quotes in the shebang line.
	DetailedErrors   = 3 // The errors that scripts get name limits and values.
	SingleBitOp      = 3 // BITOP XOR of one string returns that string.
	MixedLexRanges   = 3 // A range by name handles members with different scores.
	ShortCursors     = 3 // Scans return short cursors.
	CompactScans     = 3 // A scan returns a whole collection if Redis would encode it compactly.
	PersistentReads  = 3 // A queue read that has only skipped entries continues, instead of returning nothing.
	NoDeadLetterLoop = 3 // A dead letter never returns to a stream in which it has failed before.
	RedriveReinserts = 3 // XQ.REDRIVE restores a deleted entry under its ID.
	ScheduledAfter   = 3 // XQ.SCHEDULED has AFTER.
	ACLIndirectKeys  = 3 // ACLs cover the keys that a command writes without naming them.
	Packs            = 3 // Stream entries can move to disk.
	SlotMigration    = 3 // Slots can move between partitions.
	Seal             = 3 // The state can be frozen for a demotion.
	StallRecords     = 3 // An empty entry records that leadership was interrupted, for example by a process stall.

	Rules              = 4 // Groups can have delivery rules.
	Topics             = 4 // A stream can be a topic with shards.
	Append             = 4 // XQ.APPEND imports a stream in pieces.
	SharedPacks        = 4 // Small streams can share a pack, and packs can be rewritten.
	RDB810             = 4 // RESTORE and FUNCTION RESTORE accept payloads of Redis 8.10.
	RepeatedGeoOptions = 4 // A geo search accepts a repeated FROM or BY option.
	ScanAnyType        = 4 // SCAN accepts an unknown TYPE.
	ExactScriptKeys    = 4 // The keys of a script's call are found by parsing it, not by searching for a keyword.
	RewordedErrors     = 4 // Scripts get the error messages that 0.4.0 reworded.
	ACLIndirectReads   = 4 // A write that returns or dead-letters data needs read access to it.
	ImportStartsTenure = 4 // Migrated slots that arrive late restart the timeouts of the target partition.

	UpgradedRules     = 5 // ORDERBY and EXCLUSIVE keep their order through failures; see groups.Rules.Upgrade.
	ParkedJobs        = 5 // A job that must not be retried is parked if it cannot be dead-lettered.
	QueueClaims       = 5 // Claims in a work queue respect its order and limits.
	RedriveLimits     = 5 // XQ.REDRIVE respects retention limits, and XADD has NOEVICT.
	PlainRequeue      = 5 // A plain group delivers redriven entries, and those that it held back as a queue.
	QueueBacklog      = 5 // XQ.INFO reports the backlog, and XINFO GROUPS always reports a queue's lag.
	AlterChecksFirst  = 5 // XQ.ALTER validates settings even if the stream or group is missing.
	WholeCharacters   = 5 // The error in a dead letter is truncated between characters.
	Cron              = 5 // Schedules have CRON, KEEPDUE and WITHCRON.
	Spans             = 5 // One request addresses all shards of a topic in a partition, and can change a single group.
	Trimmed           = 5 // Shards record what they have trimmed, for XQ.TRIMMED.
	SortEmptyElements = 5 // SORT returns an empty element to a script as a string instead of null.
	StrictRawget      = 5 // In a script, rawget without a key is an error.
	ScriptMemoryCheck = 5 // Above maxmemory, a script's call is rejected only if its arguments add data.
	ScriptDiskFull    = 5 // A logged script records that a disk was full.
	PackLosses        = 5 // The log records lost packs.
	ImportPostpones   = 5 // Migrated slots that arrive late postpone only their own timeouts.
	SkipRecords       = 5 // Replicas can agree to skip an entry that halts them.
	TermHistory       = 5 // The state includes the history of terms.
	InheritedPins     = 5 // A partition that is split from a pinned one is pinned too.

	ClockStep       = 6 // The log can step a partition's clock.
	ZeroLimits      = 6 // MAXAGE 0 and MAXBYTES 0 need ACKED or FORCE, also in scripts and a logged XQ.ALTER.
	MaxValues       = 6 // ORDERBY looks ahead only until enough values can deliver.
	OrderedRereads  = 6 // A reread with EXCLUSIVE keeps the order of the jobs in flight, which decides which one has failed.
	AlignedFrames   = 6 // Packs can have aligned frames and zstd.
	ColdLimits      = 6 // Logged commands can read as many cold entries as reads can.
	WholeBlockTrim  = 6 // A trim with ~ removes only whole cold blocks.
	RepackKeepsSize = 6 // Rewriting or loading a pack never increases the size that MAXBYTES limits.
	JobRecords      = 6 // Work queues record the errors, progress and outcomes of jobs, and jobs can be canceled.
	ColdTrimmed     = 6 // A shard records the last cold entry that it has trimmed, not the ID below the next entry.

	Sequences        = 7 // A logged transaction can end before a command that would block, and can depend on the previous one.
	AtomicBroadcasts = 7 // A command that flushes, swaps or changes functions runs in all partitions or in none.
	JobLists         = 7 // XQ.JOBS.
	JobNames         = 7 // A schedule's name finds its unfinished job without HISTORY, and XQ.JOB has ORNEW.
	DroppedResults   = 7 // XQ.ACK has DROPPED, and XQ.JOB reports it.
	LateDeadLetters  = 7 // The dead letter of a job that was parked or held has its recorded error and attempts.
	EndedAttempts    = 7 // A reread always clears a job's progress, and deleting a consumer records an error for each attempt that counts.
	DeletedLag       = 7 // A deleted entry never counts as lag, even if it was pending, or was queued under earlier rules.
	KeyedStreams     = 7 // A stream can have UNIQUEBY or COMPACTBY.
	Retry            = 7 // XQ.RETRY.
	LostJobs         = 7 // Groups work around their pending entries that are declared lost, and such entries can be dropped.

	ScheduleOnce     = 8 // XQ.SCHEDULE has ONCE.
	GoneTombstones   = 8 // Compacting a tombstone raises max-deleted-entry-id, and XINFO GROUPS always reports a compacted stream's lag.
	RetentionInOrder = 8 // On a compacted stream, ACKED retention stops at the first entry that a group needs.
	ScarceMemory     = 8 // The log records that memory is nearly full. Indexing and the sorting of backlogs then wait.
	TrimKeepsRunning = 8 // On a compacted stream, a job in flight stays pending when retention deletes its entry.
	DeletedParked    = 8 // A parked job ends when its entry is deleted, and a deleted job is not parked.
	BoundedSteps     = 8 // No step of maintenance grows with the state, and the leader chooses its length.
	ReceivedJobs     = 8 // In a script, XQ.JOB with ORNEW does not report a job as waiting if another group has received it.
	ExactWaiting     = 8 // XQ.JOBS counts the waiting jobs exactly as soon as a FILTER is removed.
	IpairsIndexFirst = 8 // In a script, the iterator of ipairs reports a wrong index before a wrong table.

	HeldJobs          = 9 // Retention keeps the unfinished jobs of work queues, and with UNIQUEBY of all groups.
	DeferredTrims     = 9 // A stream with many groups leaves the trims that depend on them to maintenance.
	KeptSafeguards    = 9 // An XQ.SET that names other settings keeps ACKED, ORDERBY and EXCLUSIVE.
	FalseAndNull      = 9 // A false value marks no tombstone, and an empty or null value is no key.
	OrderedByKey      = 9 // A work queue on a compacted stream is ordered by the COMPACTBY field.
	ScheduleDedup     = 9 // XQ.SCHEDULE has DEDUP and EXCEPT.
	ClampedPriorities = 9 // PRIORITYBY reads decimals, and clamps a number that is out of range.
	UnrecordedCounts  = 9 // Without HISTORY, XQ.JOBS reports null for the counts of finished jobs.
	RequeuedJobs      = 9 // XQ.JOB and XQ.ABORT find a requeued job that the FILTER rejects.
	Attempts          = 9 // A job's record and its dead letter have its last failed attempts.
	RetryReturned     = 9 // XQ.RETRY ends the delay of a job that was returned without an attempt.
	Runnable          = 9 // XQ.INFO reports the jobs that could run.
	Workflows         = 9 // A job can wait for other jobs, and XQ.JOB can block with NAME.
	SizedSteps        = 9 // A step of maintenance has any length, each of its streams gets a part, and compaction keeps up with XADD.

	TrimAtRefuse    = 10 // A stream at REFUSE is trimmed at once, and its held jobs count toward the limits. Filters skip before a trim.
	WholePackSweeps = 10 // After a held job, retention removes packs without reading them, and loads only a few in a step.
	TrimSparesJobs  = 10 // Retention leaves the pending entries of work queues alone, even if a command has deleted their entries.
	MissedEntries   = 10 // A group counts the entries that retention deletes too early. With many groups, maintenance does that trim.
	UserHistory     = 10 // The state records what users have lost, and the requirepass of each node.
	JobTypes        = 10 // XREADGROUP has TYPES. A history records each job's type, and the start of its last attempt.
	DistinctJobs    = 10 // XQ.SCHEDULE has SAMETYPE. After the due time, DEDUP without ONCE compares the fields.
	WholeWorkflows  = 10 // A stream tracks each workflow and its steps, for XQ.WORKFLOW. XQ.JOB reports the name of a job.
	StoppedJobs     = 10 // The dependents of a job that is cancelled in flight wait until it is no longer pending.
	PromptRelease   = 10 // An acknowledgment releases small jobs itself. While memory is scarce, a release waits only for deliverable entries.
	TextsFirst      = 10 // A history drops texts before states, and errors while memory is scarce. It has no names of unfinished jobs.
)
