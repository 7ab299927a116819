package stats

import (
	"cmp"

	"github.com/millrace-io/millrace/internal/display"
)

// GroupWarning describes a consumer group that needs an operator, however little traffic it has.
type GroupWarning struct {
	Database int          `json:"database"`
	Stream   display.Text `json:"stream"`
	Group    display.Text `json:"group"`
	Parked   int          `json:"parked,omitempty"`  // its parked entries
	Blocked  int          `json:"blocked,omitempty"` // the jobs that wait for one of its failed jobs; the group may be deleted

	// Awaiting counts the jobs that wait for a group that is missing, if it was deleted or the stream has another work queue.
	Awaiting int `json:"awaiting,omitempty"`
	// Circling is a job that workers have kept returning for minutes without an attempt, and CirclingError is its last error.
	Circling      string       `json:"circling,omitempty"`
	CirclingError display.Text `json:"circling_error,omitempty"`
	// UnservedType is a type whose runnable jobs have had no delivery for five minutes.
	UnservedType display.Text `json:"unserved_type,omitempty"`
	// ZeroLimits names the options, separated by spaces, that make the stream delete every entry.
	// Such a warning needs no group.
	ZeroLimits string `json:"zero_limits,omitempty"`
	// RetentionBlockedBy is the option that keeps the stream's retention from deleting anything: ACKED, REFUSE or REFUSEBYTES.
	// Such a warning needs no group either.
	RetentionBlockedBy string `json:"retention_blocked_by,omitempty"`
	// StalledAgeLimits names the options, separated by spaces, that count from entry IDs and cannot
	// take effect, because the stream's last ID is too high to be a time. It needs no group.
	StalledAgeLimits string `json:"stalled_age_limits,omitempty"`
	// HoldsCompaction is set if the group has not acknowledged an entry that is old enough to be compacted.
	HoldsCompaction bool `json:"holds_compaction,omitempty"`
	// DisablesUnique is set if the group filters on another field than that of UNIQUEBY.
	DisablesUnique bool `json:"disables_unique,omitempty"`
	// ReordersKey is the COMPACTBY field, if the group is a work queue that does not keep the order of its values.
	ReordersKey display.Text `json:"reorders_key,omitempty"`
	// HeldLimit is MAXLEN, MAXBYTES or MAXAGE, if the group's unfinished jobs hold the stream beyond that limit.
	HeldLimit string `json:"held_limit,omitempty"`
	// TrimsKeys is a retention limit of a compacted stream, which deletes latest entries too. It needs no group.
	TrimsKeys string `json:"trims_keys,omitempty"`
	// AwaitsMemory is set if the stream's index for COMPACTBY cannot grow, because memory is nearly full.
	// With a group, it concerns that group's sub-queues.
	AwaitsMemory bool `json:"awaits_memory,omitempty"`
	// ReleaseAwaitsMemory is set if the stream releases no job that waits for others, because memory is nearly full.
	ReleaseAwaitsMemory bool `json:"release_awaits_memory,omitempty"`
	// HistoryBytes is the size of the group's records and ended workflows, if that is large while memory is nearly full.
	HistoryBytes int64 `json:"history_bytes,omitempty"`
	// BlockedWorkflows counts the stream's workflows that need an operator, unless Blocked reports their jobs. It needs no group.
	BlockedWorkflows int `json:"blocked_workflows,omitempty"`
	// WorkflowBytes is like HistoryBytes for the stream's waiting jobs and unfinished workflows, and is also set
	// while workflows are blocked. It needs no group.
	WorkflowBytes int64 `json:"workflow_bytes,omitempty"`
	// FullBy is REFUSE or REFUSEBYTES, if the stream has reached it. With a group, the cause is that
	// group's unfinished entries. Without one, no limit deletes the stream's entries.
	FullBy string `json:"full_by,omitempty"`
	// Missed is an upper bound on the entries that retention has deleted before the group had finished
	// them, since the last hour in which it deleted none.
	Missed uint64 `json:"missed,omitempty"`
	// FiltersChanges is the COMPACTBY field, if the group filters on another one.
	FiltersChanges display.Text `json:"filters_changes,omitempty"`
}

// MergeGroupWarnings sorts the warnings in place, and adds up those of a topic's shards.
func MergeGroupWarnings(all []GroupWarning) []GroupWarning {
	return mergeEqual(all, func(a, b GroupWarning) int {
		return cmp.Or(cmp.Compare(a.Database, b.Database), cmp.Compare(a.Stream, b.Stream), cmp.Compare(a.Group, b.Group))
	}, func(to, from *GroupWarning) {
		to.Parked += from.Parked
		to.Blocked += from.Blocked
		to.Awaiting += from.Awaiting
		to.Missed += from.Missed
		if to.Circling == "" {
			to.Circling, to.CirclingError = from.Circling, from.CirclingError
		}
		to.UnservedType = cmp.Or(to.UnservedType, from.UnservedType)
		to.HoldsCompaction = to.HoldsCompaction || from.HoldsCompaction
		to.DisablesUnique = to.DisablesUnique || from.DisablesUnique
		to.ReordersKey = cmp.Or(to.ReordersKey, from.ReordersKey)
		to.HeldLimit = cmp.Or(to.HeldLimit, from.HeldLimit)
		to.TrimsKeys = cmp.Or(to.TrimsKeys, from.TrimsKeys)
		to.AwaitsMemory = to.AwaitsMemory || from.AwaitsMemory
		to.ReleaseAwaitsMemory = to.ReleaseAwaitsMemory || from.ReleaseAwaitsMemory
		to.BlockedWorkflows += from.BlockedWorkflows
		to.HistoryBytes += from.HistoryBytes
		to.WorkflowBytes += from.WorkflowBytes
		to.FullBy = cmp.Or(to.FullBy, from.FullBy)
		to.FiltersChanges = cmp.Or(to.FiltersChanges, from.FiltersChanges)
		to.ZeroLimits = cmp.Or(to.ZeroLimits, from.ZeroLimits)
		to.StalledAgeLimits = cmp.Or(to.StalledAgeLimits, from.StalledAgeLimits)
		to.RetentionBlockedBy = cmp.Or(to.RetentionBlockedBy, from.RetentionBlockedBy)
	})
}
