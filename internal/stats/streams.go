package stats

import (
	"cmp"
	"encoding/json"
	"math"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// Streams lists the streams that the node reports individually, from the partitions that it leads.
type Streams struct {
	Shown      []Stream // streams with late groups first, then those with the most new entries
	NotShown   int
	Unreadable int // the subset of NotShown that the user may not read

	// TopicParts holds each partition's part of each topic. Shown and NotShown include topics only after the parts are merged.
	TopicParts []Stream `json:",omitzero"`
}

// StreamName identifies a stream or a topic.
type StreamName struct {
	Database int
	Name     string
}

// Stream describes one stream. IDs are represented by their millisecond part.
type Stream struct {
	Database    int
	Name        string
	Length      uint64
	Added       uint64   // entries added in the last minute; an estimate if some of them were removed
	AddedEver   uint64   // entries added since the stream was created
	Bytes       int64    // size of its entries
	OnDisk      uint64   // entries that have been moved from memory to disk (cold entries)
	BytesOnDisk int64    // size of the cold entries
	LastOnDisk  uint64   // ID of the last cold entry
	First, Last uint64   // IDs of its first and last entry, 0 when it is empty
	Scheduled   int      // entries scheduled to be added later
	Dependents  int      `json:",omitempty"` // those of them that wait for other jobs; 0 on a topic
	Settings    []string // the stream's XQ.SET options
	Level       uint32   `json:",omitzero"` // the feature level, which decides what those options do; 0 from older versions
	Groups      int
	Shown       []Group // the first groups by name; if the list is truncated, late groups come first
	Topic       *Topic  `json:",omitzero"` // nil for a plain stream
	Keys        *Keys   `json:",omitzero"` // nil without UNIQUEBY and COMPACTBY

	// Late and Rank determine the sort order: late streams first, then by descending rank.
	Late bool
	Rank uint64
}

// Keys describes the index of a stream with UNIQUEBY or COMPACTBY, as XQ.INFO does.
type Keys struct {
	Keys       int64 `json:"keys"`
	Tombstones int64 `json:"tombstones"`
	Replaced   int64 `json:"replaced"`
	Unindexed  int64 `json:"unindexed"`
	Duplicates int64 `json:"duplicates"`
}

// plus returns the sum for two shards. Either may be nil.
func (k *Keys) plus(o *Keys) *Keys {
	if k == nil || o == nil {
		return cmp.Or(k, o)
	}
	return &Keys{k.Keys + o.Keys, k.Tombstones + o.Tombstones, k.Replaced + o.Replaced, k.Unindexed + o.Unindexed, k.Duplicates + o.Duplicates}
}

// FullName returns the database and name of the stream.
func (s *Stream) FullName() StreamName { return StreamName{s.Database, s.Name} }

// DeadLetterStream is a stream that receives the entries that consumer groups have failed to process.
type DeadLetterStream struct {
	Database int          `json:"database"`
	Stream   display.Text `json:"stream"`
	Length   uint64       `json:"length"`
	Last     IDTime       `json:"last"`              // of the last entry
	Partial  bool         `json:"partial,omitempty"` // it is a topic, and Length lacks a shard
}

// IDTime is the millisecond part of an ID. Released versions expect it unsigned in gob, and signed in JSON.
type IDTime uint64

// MarshalJSON implements json.Marshaler.
func (t IDTime) MarshalJSON() ([]byte, error) { return json.Marshal(int64(t)) }

// UnmarshalJSON implements json.Unmarshaler.
func (t *IDTime) UnmarshalJSON(b []byte) error {
	var signed int64
	err := json.Unmarshal(b, &signed)
	*t = IDTime(signed)
	return err
}

// Group is a consumer group of a stream.
type Group struct {
	Name          string
	Pending       int
	LastDelivered uint64 // millisecond part of the last delivered ID
	EntriesRead   int64  // -1 if unknown
	Lag           int64  // undelivered entries; known even when XINFO GROUPS cannot report the lag

	// Behind is the age of the oldest undelivered entry. Stuck is the longest time since delivery of any pending entry. Each is 0 if
	// there is no such entry.
	Behind, Stuck time.Duration
	Late          bool // Behind or Stuck exceeds group-may-lag; a work queue allows Stuck to reach ACKWAIT
	Repeated      Repeated
	// Unfinished is the age of the oldest pending entry that is not parked, regardless of redeliveries, or 0 if there is none.
	Unfinished time.Duration
	Done       Done
	Queue      Queue
	Rules      Rules        `json:",omitzero"`
	Shards     []GroupShard `json:",omitzero"` // only if a single topic was requested

	Consumers int
	Shown     []Consumer // the first consumers by name
}

// Backlog returns how many entries need a consumer now, or have one.
func (g *Group) Backlog() int64 {
	if g.Rules.Paused {
		return int64(g.Queue.InFlight)
	}
	return g.Lag + int64(g.Pending-g.Queue.Held-g.Queue.Parked)
}

// BacklogOf is like Group.Backlog for the fields of XQ.INFO, which lacks backlog on a standby below feature level 5.
func BacklogOf(field func(name string) int64) int64 {
	g := Group{Lag: field("lag"), Pending: int(field("pending"))}
	g.Queue = Queue{InFlight: int(field("in-flight")), Held: int(field("held")), Parked: int(field("parked"))}
	g.Rules.Paused = field("paused") == 1
	return g.Backlog()
}

// Repeated is a pending entry that was redelivered repeatedly, which suggests that consumers fail on it. The zero value means that
// there is none.
type Repeated struct {
	ID    string
	Times int
}

// Done holds a group's counters since its creation.
type Done struct {
	Deliveries   uint64
	Redeliveries uint64 // deliveries of pending entries
	Acknowledged uint64
	Dead         uint64 // dead-lettered entries
	Missed       uint64 // entries that retention has deleted too early, at most
}

// Queue describes a group as a work queue.
type Queue struct {
	Settings []string `json:"-"`                          // the group's XQ.SET options; empty for a plain group
	InFlight int      `json:"in_flight"`                  // pending entries owned by a consumer
	Held     int      `json:"held"`                       // pending entries whose redelivery is delayed until a due time
	Waiting  int      `json:"waiting"`                    // pending entries that wait for another entry with the same value of ORDERBY
	Blocked  bool     `json:"blocked_by_order,omitempty"` // the group lags because entries wait for their ORDERBY predecessor

	LagBlocked int64 `json:"lag_blocked"` // the part of the lag that ORDERBY, KEYLIMIT or KEYRATE holds back
	Parked     int   `json:"parked"`      // pending entries that have failed permanently without a dead-letter stream

	Runnable int64   `json:"runnable"` // entries that have a consumer, or would get one if there were enough
	LongRun  LongRun `json:"long_run,omitzero"`

	Types        []TypeBacklog `json:"runnable_by_type,omitempty"` // empty unless a read has named types
	UnservedType display.Text  `json:"unserved_type,omitempty"`    // its runnable jobs have had no delivery for 30 s

	TimesOut bool    `json:"times_out,omitempty"` // entries keep outlasting ACKWAIT
	Blocker  Blocker `json:"blocker,omitzero"`    // the oldest one

	HoldsRetention bool `json:"holds_retention,omitempty"` // see GroupWarning.HeldLimit

	Dependents  int `json:"dependents,omitempty"`   // scheduled jobs that wait for jobs of this group
	BlockedJobs int `json:"blocked_jobs,omitempty"` // those of them that a failed job blocks
}

// LongRun is the job that has been running longest, if that is over an hour. The zero value means that there is none.
type LongRun struct {
	ID       string       `json:"id"`
	Consumer display.Text `json:"consumer"`
	Seconds  float64      `json:"seconds"`
}

// AckWait returns the ACKWAIT setting, or 0 for a plain group.
func (q *Queue) AckWait() time.Duration {
	if len(q.Settings) < 2 || q.Settings[0] != "ACKWAIT" {
		return 0
	}
	ms, _ := strconv.ParseInt(q.Settings[1], 10, 64) // the node has formatted it
	return time.Duration(min(ms, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}

// Consumer is a member of a group.
type Consumer struct {
	Name    string
	Pending int
	Idle    time.Duration // time since its last read attempt
	// Inactive is the time since the consumer last received an entry, or -1 if it never did.
	Inactive time.Duration
}

// StreamOptions selects the streams of a query.
type StreamOptions struct {
	Now    int64                            // Unix ms
	MayLag func(group string) time.Duration // how long a group may lag before it counts as late
	Match  string                           // pattern for the name of a stream or of one of its groups; empty matches all
	By     StreamOrder
	Skip   int // number of streams to skip
	Most   int // maximum number of streams to return
	// FixedLimits allows as many groups and consumers as for Most streams, even if there are fewer.
	FixedLimits bool `json:"-"`
	// LagSetting must differ if MayLag does, because results are cached.
	LagSetting string `json:"-"`
	// Growth records a stream's count of added entries, and returns its increase in the last elapsed ms,
	// about a minute or less. It may be nil.
	Growth func(name StreamName, addedEver uint64, now int64) (added uint64, elapsed int64) `json:"-"`
}

// StreamOrder is the sort order of streams. Names sort in ascending order, and everything else in descending order.
type StreamOrder string

// The sort orders. ByNeed lists the streams with lagging groups first, then those with other warnings, and sorts each part by
// the number of recently added entries.
const (
	ByNeed    StreamOrder = ""
	ByName    StreamOrder = "name"
	ByEntries StreamOrder = "entries"
	ByAdded   StreamOrder = "added"
	ByLag     StreamOrder = "lag"
	ByPending StreamOrder = "pending"
	ByBehind  StreamOrder = "behind"
)
