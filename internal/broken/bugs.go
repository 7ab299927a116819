package broken

// The bugs, by package.
const (
	// replication
	ReplyBeforeCommit     = "reply-before-commit"
	ReadWithoutBarrier    = "read-without-barrier"
	OldHeartbeatCounts    = "old-heartbeat-counts"
	StalledLeaderSends    = "stalled-leader-sends"
	UnfitLeaderStays      = "unfit-leader-stays"
	NoProbation           = "no-probation"
	RetryOutOfOrder       = "retry-out-of-order"
	WaiterServedTwice     = "waiter-served-twice"
	ReplayNotSilent       = "replay-not-silent"
	EarlyResponseCounts   = "early-response-counts"
	EarlyInAnyTerm        = "early-in-any-term"
	EarlyEntryRejected    = "early-entry-rejected"
	EarlyEntryCommitted   = "early-entry-committed"
	EarlyConfirmsRead     = "early-confirms-read"
	OldTermReused         = "old-term-reused"
	UnstoredConfiguration = "unstored-configuration"
	ForwardedRunsTwice    = "forwarded-runs-twice"
	RunsPastBlocked       = "runs-past-blocked"

	// resp
	SequenceRunsTwice = "sequence-runs-twice"

	// groups
	SkipsOneMore       = "skips-one-more"
	WindowEndsEarly    = "window-ends-early"
	BatchStaysInFlight = "batch-stays-in-flight"
	TwoOwners          = "two-owners"

	// internal/state/topic
	NoFloor         = "no-floor"
	StaleDefinition = "stale-definition"

	// commands
	ShardMovesEarly      = "shard-moves-early"
	BatchImportedTwice   = "parcel-taken-twice"
	RetentionOutOfOrder  = "retention-out-of-order"
	RetentionDeletesJobs = "retention-deletes-jobs"

	// internal/state/keyspace
	QueueUnordered = "queue-unordered"

	// server/backup/archiver
	EmptyPlaceGivesLease = "empty-place-gives-lease"

	// server/backup/standby
	TakeoverDoesNotWait = "takeover-does-not-wait"

	// server/observe/overview
	CopiesNotNamed = "copies-not-named"

	// server/partitions
	SnapshotsNotRechecked = "snapshots-not-rechecked"

	// server/routing
	HeldRequestsOvertake = "held-requests-overtake"
	UnorderedBroadcasts  = "unordered-broadcasts"

	// storage/log
	SkipLogSync  = "skip-log-sync"
	SkipDirSync  = "skip-folder-sync"
	SkipVoteSync = "skip-vote-sync"

	// storage/packs
	SkipPackDirectorySync = "skip-pack-directory-sync"
)
