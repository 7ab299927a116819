package queueopts

import (
	"math"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
)

// Units, and upper bounds of values.
const (
	Second   = 1000
	day      = 24 * 3600 * Second
	megabyte = 1e6

	MaxWait  = 30 * day
	maxCount = 1_000_000_000
	NoLimit  = math.MaxInt64
)

// The default of BACKOFF, which XQ.INFO omits.
const (
	DefaultBackoffFirst   int64 = Second
	DefaultBackoffLongest int64 = 60 * Second
)

// All has the options of both scopes.
var All = slices.Concat(Stream, Group)

// Stream has the options of a stream.
var Stream = Table{
	{Token: "MAXLEN", Values: []Value{{
		Kind: Count, Max: NoLimit, Field: "MaxLen", API: "max_length",
		Flag: "max-len", Usage: "keep this `number` of entries, and all unfinished jobs",
		Input: Input{"entries", "Max entries", "no limit", 1},
	}}},
	{Token: "MAXBYTES", Values: []Value{{
		Kind: Bytes, Max: NoLimit, Field: "MaxBytes", API: "max_bytes",
		Flag: "max-bytes", Usage: "keep entries of this total `size`, and all unfinished jobs",
		Input: Input{"size", "Max size (MB)", "no limit", megabyte},
	}}},
	{Token: "MAXAGE", Values: []Value{{
		Kind: Millis, Max: NoLimit, Field: "MaxAge", API: "max_age_ms",
		Flag: "max-age", Usage: "keep entries for this `duration`, and jobs until they finish",
		Input: Input{"age", "Max age (days)", "no limit", day},
	}}},
	{Token: "ACKED", Safeguard: true, Values: []Value{{
		Kind: Switch, Field: "Acked", API: "acknowledged_only",
		Flag: "acked", Usage: "delete only what all groups have acknowledged",
		Input: Input{Name: "acked", Label: "Trim only entries that all groups have acknowledged"},
	}}},
	{Token: "REFUSE", PerShard: true, Values: []Value{{
		Kind: Count, Min: 1, Max: NoLimit, Field: "Refuse", API: "refuse_length",
		Flag: "refuse", Usage: "reject entries beyond this `number`",
		Input: Input{"refuse", "Reject writes above (entries)", "no limit", 1},
	}}},
	{Token: "REFUSEBYTES", PerShard: true, Values: []Value{{
		Kind: Bytes, Min: 1, Max: NoLimit, Field: "RefuseBytes", API: "refuse_bytes",
		Flag: "refuse-bytes", Usage: "reject entries beyond this `size`",
		Input: Input{"refusesize", "Reject writes above (MB)", "no limit", megabyte},
	}}},
	{Token: "UNIQUEBY", Level: feature.KeyedStreams, Sticky: true, Marker: "Keys.Unique", Values: []Value{{
		Kind: Text, Field: "Keys.UniqueBy", API: "unique_by",
		Flag: "unique-by", Usage: "add no job while another with the same value in this `field` waits",
		Input: Input{"unique", "Unique jobs by field", "none", 0},
	}}, Excludes: []string{"COMPACTBY"}},
	{Token: "COMPACTBY", Level: feature.KeyedStreams, Sticky: true, Marker: "Keys.Compacts", Values: []Value{{
		Kind: Text, Field: "Keys.CompactBy", API: "compact_by",
		Flag: "compact-by", Usage: "keep only the latest entry for each value of this `field`",
		Input: Input{"compact", "Compact by field", "none", 0},
	}}},
	{Token: "COMPACTAFTER", Level: feature.KeyedStreams, Sticky: true, Marker: "Keys.HasDelay", Values: []Value{{
		Kind: Millis, Max: NoLimit, Field: "Keys.Delay", API: "compact_after_ms",
		Flag: "compact-after", Usage: "with --compact-by, keep every entry for this `duration` (default: 10m)",
		Input: Input{"compactafter", "Compact after (s)", "600", Second},
	}}, Needs: []string{"COMPACTBY"}},
	{Token: "TOMBSTONE", Level: feature.KeyedStreams, Sticky: true, Marker: "Keys.HasTombstone", Values: []Value{{
		Kind: Text, Field: "Keys.Tombstone", API: "tombstone",
		Flag: "tombstone", Usage: "with --compact-by, an entry in which this `field` is true deletes its key",
		Input: Input{"tombstone", "Tombstone field", "none", 0},
	}}, Needs: []string{"COMPACTBY"}},
	PerShard,
}

// Group has the options of a consumer group.
var Group = Table{
	{Token: "ACKWAIT", Label: "Ack timeout", Values: []Value{{
		Kind: Millis, Min: 100, Max: MaxWait, Field: "AckWait", API: "ack_wait_ms",
		Flag: "ack-wait", Usage: "redeliver a job after this `duration`; makes the group a work queue",
		Input: Input{"wait", "Ack timeout (s)", "", Second},
	}}},
	{Token: "BACKOFF", Label: "Backoff", Queue: true, Separator: ",", Values: []Value{{
		Name: "first", Kind: Millis, Max: MaxWait, Field: "BackoffFirst", API: "backoff_first_ms",
		Flag: "backoff", Usage: "first and longest retry delay, as `1s,1m`",
		Input: Input{"first", "Initial backoff (s)", "1", Second},
	}, {
		Name: "longest", Kind: Millis, Max: MaxWait, Field: "BackoffLongest", API: "backoff_longest_ms",
		Input: Input{"longest", "Max backoff (s)", "60", Second},
	}}},
	{Token: "DEADLETTER", Label: "Max deliveries", Queue: true, Values: []Value{{
		Name: "deliveries", Kind: Count, Min: 1, Max: 1_000_000, Field: "Deliveries", API: "max_deliveries",
		Flag: "max-attempts", Usage: "dead-letter a job after this `number` of attempts",
		Input: Input{Name: "times", Label: "Max deliveries"},
	}, {
		Name: "stream", Kind: Key, Field: "DeadLetters", API: "dead_letter_stream",
		Flag: "dead-letter", Usage: "`stream` for dead letters (default: {stream}.dead)",
		Input: Input{Name: "dead", Label: "Dead-letter queue"},
	}}},
	{Token: "ORDERBY", Label: "Ordered by", Safeguard: true, Marker: "Ordered", Values: []Value{{
		Kind: Text, Field: "OrderBy", API: "order_by",
		Flag: "order-by", Usage: "deliver jobs with the same value in this `field` one at a time",
		Input: Input{"order", "Order by field", "none", 0},
	}}, Queue: true, Excludes: []string{"FAIRBY", "PRIORITYBY"}},
	{Token: "MAXINFLIGHT", Label: "Max in flight", Queue: true, PerShard: true, Values: []Value{{
		Kind: Count, Min: 1, Max: maxCount, Field: "MaxInFlight", API: "max_in_flight",
		Flag: "max-in-flight", Usage: "`number` of jobs in flight",
		Input: Input{"most", "Max in flight", "no limit", 0},
	}}},
	{Token: "CONSUMERIDLE", Label: "Consumer idle timeout", Values: []Value{{
		Kind: Millis, Min: 60 * Second, Max: NoLimit, Field: "ConsumerIdle", API: "consumer_idle_ms",
		Flag: "consumer-idle", Usage: "delete a consumer that is idle for this `duration`",
		Input: Input{"silent", "Delete consumers idle for (s)", "no limit", Second},
	}}},
	{Token: "GROUPIDLE", Label: "Group idle timeout", Values: []Value{{
		Kind: Millis, Min: 60 * Second, Max: NoLimit, Field: "GroupIdle", API: "group_idle_ms",
		Flag: "group-idle", Usage: "delete the group if it is idle for this `duration`",
		Input: Input{"unread", "Delete group if idle for (s)", "no limit", Second},
	}}},
	Filter,
	{Token: "BATCH", Level: feature.Rules, Label: "Batch size", Values: []Value{{
		Kind: Count, Min: 1, Max: 10_000, Field: "Batch", API: "batch",
		Flag: "batch", Usage: "with --order-by, deliver up to this `number` together",
		Input: Input{"batch", "Batch size per ordered value", "1", 0},
	}}, Needs: []string{"ORDERBY"}},
	{Token: "FAIRBY", Level: feature.Rules, Label: "Fair by", Marker: "Fair", Values: []Value{{
		Kind: Text, Field: "FairBy", API: "fair_by",
		Flag: "fair-by", Usage: "serve the values of this `field` in turn",
		Input: Input{"fair", "Fair by field", "none", 0},
	}}, Queue: true, Excludes: []string{"PRIORITYBY"}},
	{Token: "KEYLIMIT", Level: feature.Rules, Label: "Max in flight per value", Values: []Value{{
		Kind: Count, Min: 1, Max: maxCount, Field: "KeyLimit", API: "key_limit",
		Flag: "key-limit", Usage: "with --fair-by, `number` of jobs in flight per value",
		Input: Input{"keylimit", "Max in flight per value", "no limit", 0},
	}}, Needs: []string{"FAIRBY"}},
	{Token: "PRIORITYBY", Level: feature.Rules, Label: "Priority by", Marker: "Prioritized", Values: []Value{{
		Kind: Text, Field: "PriorityBy", API: "priority_by",
		Flag: "priority-by", Usage: "deliver the highest value of this `field` first",
		Input: Input{"priority", "Priority field", "none", 0},
	}}, Queue: true},
	{Token: "RATE", Level: feature.Rules, Label: "Rate limit", Separator: "/", Values: []Value{{
		Name: "count", Subject: "the count of ",
		Kind: Count, Min: 1, Max: maxCount, Field: "Rate.Count", API: "rate",
		Flag: "rate", Usage: "limit deliveries, as `100/s`",
		Input: Input{"rate", "Rate limit", "no limit", 0},
	}, {
		Name: "milliseconds", Subject: "the window (ms) of ",
		Kind: Millis, Min: 1, Max: MaxWait, Field: "Rate.Window", API: "rate_window_ms",
		Input: Input{"window", "Rate window (s)", "1", Second},
	}}, Queue: true, PerShard: true},
	{Token: "KEYRATE", Level: feature.Rules, Label: "Rate limit per value", Separator: "/", Values: []Value{{
		Name: "count", Subject: "the count of ",
		Kind: Count, Min: 1, Max: maxCount, Field: "KeyRate.Count", API: "key_rate",
		Flag: "key-rate", Usage: "limit deliveries per value, as `100/s`",
		Input: Input{"keyrate", "Rate limit per value", "no limit", 0},
	}, {
		Name: "milliseconds", Subject: "the window (ms) of ",
		Kind: Millis, Min: 1, Max: MaxWait, Field: "KeyRate.Window", API: "key_rate_window_ms",
		Input: Input{"keywindow", "Rate window per value (s)", "1", Second},
	}}, Needs: []string{"ORDERBY", "FAIRBY"}},
	{Token: "EXPIRE", Level: feature.Rules, Label: "Expire after", Values: []Value{{
		Kind: Millis, Min: 1, Max: NoLimit, Field: "Expire", API: "expire_ms",
		Flag: "expire", Usage: "dead-letter jobs older than this `duration`",
		Input: Input{"expire", "Expire after (s)", "never", Second},
	}}, Needs: []string{"DEADLETTER"}},
	{Token: "EXCLUSIVE", Level: feature.Rules, Label: "Exclusive", Safeguard: true, Values: []Value{{
		Kind: Switch, Field: "Exclusive", API: "exclusive",
		Flag: "exclusive", Usage: "deliver to a single active consumer",
		Input: Input{Name: "exclusive", Label: "One active consumer"},
	}}, Queue: true, Excludes: []string{"FAIRBY", "PRIORITYBY"}},
	{Token: "HISTORY", Level: feature.JobRecords, Label: "Job history", Queue: true, Sticky: true, Values: []Value{{
		Kind: Millis, Max: NoLimit, Field: "History", API: "history_ms",
		Flag: "history", Usage: "keep the state and result of finished jobs for this `duration`",
		Input: Input{"history", "Keep finished jobs for (s)", "none", Second},
	}}},
	{Token: "HISTORYBYTES", Level: feature.JobRecords, Label: "Max history size", Queue: true, Sticky: true, Values: []Value{{
		Kind: Bytes, Min: 1024, Max: NoLimit, Field: "HistoryBytes", API: "history_bytes",
		Flag: "history-bytes", Usage: "limit the records of jobs to this `size` (default: 64 MiB)",
		Input: Input{"historysize", "Max history size (MB)", "67", megabyte},
	}}},
	PerShard,
}

// Filter is the only option that can be repeated. One field, flag or input holds all of its terms.
var Filter = &Option{Token: "FILTER", Level: feature.Rules, Label: "Filter", Separator: "=", Values: []Value{{
	Name: "field", Kind: Text, Field: "Filter", API: "filter",
	Flag: "filter", Usage: "deliver only entries that match `field=pattern`; can be repeated",
	Input: Input{"filter", "Filters (field=pattern ...)", "none", 0},
}, {
	Name: "pattern", Kind: Text,
}}}

// PerShard confirms that limits count per shard, and is not stored. A plain stream is one shard.
var PerShard = &Option{Token: "PERSHARD", Level: feature.Rules, Values: []Value{{
	Kind: Switch, API: "per_shard",
	Flag: "per-shard", Usage: "confirm that the limits of a topic count per shard",
}}}
