package overview

import (
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// Report is a point-in-time view of a node or its whole cluster. Its JSON encoding is the reply of MILLRACE OVERVIEW.
type Report struct {
	// Sentence is a one-sentence summary of the health. Findings lists the warnings, most severe first.
	Sentence string    `json:"sentence"`
	Findings []Finding `json:"look"`
	// Notes is advice that does not affect the health.
	Notes []string `json:"notes,omitempty"`

	zone *time.Location // see SetZone; nil means local time

	At         time.Time `json:"at"`
	Standalone bool      `json:"alone"` // the node is not in a cluster
	Open       bool      `json:"open"`  // clients need no password
	Nodes      []Node    `json:"nodes"` // the queried node first
	Leaders    []Leader  `json:"leaders"`
	Meta       Leader    `json:"meta"`    // the Raft group for cluster metadata; has no voters if the node does not report them
	Streams    []Stream  `json:"streams"` // streams with late groups first, then those with the most new entries
	InAll      int       `json:"streams_in_all"`
	// Unsharded lists the numbers of the unsharded databases.
	Unsharded []int `json:"unsharded_databases,omitempty"`
	// DeadLetters lists the streams with dead letters, most recent first.
	DeadLetters []stats.DeadLetterStream `json:"dead_letters"`
	History     History                  `json:"history"`
	LinkFaults  []LinkFault              `json:"link_faults,omitempty"`
	// GroupWarnings lists the first groups that have parked entries or need a higher feature level, and streams with a zero limit.
	GroupWarnings []stats.GroupWarning `json:"group_warnings,omitempty"`
	// FutureStreams lists some of the streams whose IDs are ahead of the clock.
	FutureStreams []stats.FutureStream `json:"future_streams,omitempty"`
}

// Node is a cluster member or a standalone node.
type Node struct {
	ID      string    `json:"id"`
	Addr    string    `json:"addr"` // client address
	Self    bool      `json:"self"`
	State   string    `json:"state"` // up, down, joining, leaving or removed
	Since   time.Time `json:"since"` // when the node was started, or when it was last seen
	Version string    `json:"version"`
	Zone    string    `json:"zone,omitempty"`
	Leaving bool      `json:"leaving,omitempty"` // its removal has begun, whether it is up or down
	// DiskFault and Obstacle are the queried node's assessment. Obstacle is why the node leads no
	// partition, such as "has a slow disk". It is not a warning: it outlasts the fault.
	DiskFault DiskFault `json:"disk_fault,omitzero"`
	Obstacle  string    `json:"leader_obstacle,omitempty"`
	// Known is true if the node has reported the metrics below.
	Known bool `json:"known"`

	Level uint32 `json:"level,omitempty"` // the feature level in effect

	stats.DiskStatus
	Memory    int64  `json:"memory"`
	MaxMemory int64  `json:"max_memory"`
	MemoryLow bool   `json:"memory_low"`
	Writes    Writes `json:"writes"` // whether clients can write
	// RefusedSince is when the node started refusing writes. It is zero if the node accepts writes.
	RefusedSince time.Time           `json:"writes_refused_since,omitzero"`
	Differing    int                 `json:"replicas_differing"`
	SaveFailed   bool                `json:"snapshot_failed"`
	Unsaved      uint64              `json:"unsaved_entries"` // log entries to replay at the next start
	Synced       float64             `json:"synced_seconds"`  // 99th percentile of sync latency since startup
	Clients      int                 `json:"clients"`
	Backups      stats.BackupStatus  `json:"backups"`
	Archive      stats.ArchiveStatus `json:"archive,omitzero"`
	Clocks       stats.Clocks        `json:"clocks,omitzero"`
	ColdEntries  stats.ColdEntries   `json:"old_entries,omitzero"`
	// UnsafeToStop is true while the log may need lost packs, and no snapshot can be taken.
	UnsafeToStop bool `json:"unsafe_to_stop,omitempty"`
	// SnapshotsLost is when the node last found a snapshot file deleted or damaged while it was running.
	SnapshotsLost time.Time `json:"snapshots_lost_at,omitzero"`
	// SnapshotsUnreplaced is true until the node has replaced those files.
	SnapshotsUnreplaced bool `json:"snapshots_unreplaced,omitempty"`
	// DiskFull is when the disk will be full at the growth rate of the last hours. It is zero if that is unknown or far off.
	DiskFull time.Time `json:"disk_full_at,omitzero"`
	// Running is how long a command or script has been blocking a partition, from LongCommand on.
	Running float64 `json:"command_running_seconds,omitempty"`
	// CertEnds is when the node's client-facing certificate expires, or zero if it has none.
	CertEnds time.Time `json:"certificate_ends,omitzero"`
	HTTP     string    `json:"http"`   // address of the node's console; empty if it has none
	Events   []Event   `json:"lately"` // newest first
	// Overruled lists the settings whose local value is overridden by the cluster-wide value from CONFIG SET.
	Overruled []Overruled `json:"settings_overruled"`
	// CrossSlot is the last command that the node has rejected with CROSSSLOT, if that was recent.
	CrossSlot CrossSlotError `json:"cross_slot,omitzero"`
	// Import is a redacted view of the import from Redis that reports its progress to this node, or nil if there is none.
	Import *Import `json:"move,omitempty"`

	doubted bool // see DoubtNode
}

// Event is a line of a node's log that is relevant to operators.
type Event struct {
	At   time.Time    `json:"at"`
	Text display.Text `json:"text"`
	Bad  bool         `json:"bad"`
}

// Leader describes a partition's leader and the progress of its other replicas.
type Leader struct {
	Partition int               `json:"partition"`
	Node      string            `json:"node"`   // empty if there is no leader
	Behind    map[string]uint64 `json:"behind"` // replication lag in log entries, by node ID
	Voters    []string          `json:"voters"` // the nodes that count toward the quorum; empty if unknown
	// Learners are the nodes whose replicas have no vote because of max-voters.
	Learners []string `json:"learners,omitempty"`

	Slots string               `json:"slots,omitempty"` // first and last slot; empty if the partition has none or the node does not report them
	Bytes int64                `json:"bytes,omitempty"` // size in memory plus cold entries
	Gives *stats.SlotMigration `json:"gives,omitempty"`
	Moves *stats.ReplicaMove   `json:"moves,omitempty"`
	// Everywhere is true if the partition is replicated on all nodes. Pinned is true if an operator chose its nodes.
	Everywhere bool   `json:"on_all_nodes,omitempty"`
	Pinned     bool   `json:"pinned,omitempty"`
	Unsplit    string `json:"does_not_split,omitempty"` // why the partition has not been split although a split is overdue
	// Degraded describes the replicas that are down, missing or far behind. Takes is the source partition of an incoming slot
	// migration.
	Degraded string `json:"degraded,omitempty"`
	Takes    *int   `json:"takes_from,omitempty"`
	Wanted   int    `json:"replicas_wanted,omitempty"` // from the replicas setting; 0 if it does not apply
	// TakesWaits is what blocks the incoming slot migration, or an earlier one that it waits for.
	TakesWaits string `json:"takes_waits,omitempty"`
}

// Streams is the reply of MILLRACE STREAMS.
type Streams struct {
	Streams []Stream `json:"streams"`
	InAll   int      `json:"streams_in_all"` // total number of matching streams
}

// Stream describes a stream and its first groups.
type Stream struct {
	Database  int            `json:"database"`
	Name      display.Text   `json:"name"`
	Length    uint64         `json:"length"`
	First     int64          `json:"first"` // millisecond parts of the IDs of the first and last entry
	Last      int64          `json:"last"`
	Added     uint64         `json:"added"` // entries added in the last minute
	OnDisk    OnDisk         `json:"on_disk,omitzero"`
	Scheduled int            `json:"scheduled"` // entries scheduled to be added later
	Settings  []display.Text `json:"settings"`  // the stream's XQ.SET options
	Groups    []Group        `json:"groups"`
	InAll     int            `json:"groups_in_all"`
	Topic     *Topic         `json:"topic,omitempty"` // nil for a plain stream
	Keys      *stats.Keys    `json:"index,omitempty"` // nil without UNIQUEBY and COMPACTBY
	Level     uint32         `json:"level,omitempty"` // see stats.Stream

	Dependents int `json:"dependents,omitempty"` // the scheduled jobs that wait for others
}

// OnDisk describes a stream's cold entries, which have been moved from memory to disk.
type OnDisk struct {
	Entries uint64 `json:"entries"`
	Bytes   int64  `json:"bytes"` // before compression
	Last    int64  `json:"last"`  // millisecond part of the last cold entry's ID
}

// Group returns the group with a name, or nil.
func (s *Stream) Group(name string) *Group {
	for i := range s.Groups {
		if string(s.Groups[i].Name) == name {
			return &s.Groups[i]
		}
	}
	return nil
}

// Late reports whether one of the stream's groups is late.
func (s *Stream) Late() bool {
	return slices.ContainsFunc(s.Groups, func(g Group) bool { return g.Late })
}

// Group is a consumer group.
type Group struct {
	Name    display.Text `json:"name"`
	Lag     int64        `json:"lag"` // entries still to be delivered
	Pending int          `json:"pending"`
	// Behind is the age of the oldest undelivered entry. Stuck is how long the oldest pending entry has waited. Both are in seconds.
	Behind    float64    `json:"behind_seconds"`
	Stuck     float64    `json:"stuck_seconds"`
	Late      bool       `json:"late"`
	Repeated  string     `json:"repeated"` // ID of a pending entry that was redelivered repeatedly; empty if there is none
	Times     int        `json:"times"`    // that entry's delivery count
	Consumers []Consumer `json:"consumers"`
	InAll     int        `json:"consumers_in_all"`

	stats.Queue
	// Settings and AckWait replace those of Queue, which JSON omits.
	Settings []display.Text `json:"settings"` // the group's XQ.SET options; empty for a plain group
	AckWait  float64        `json:"ack_wait_seconds,omitempty"`
	Dead     uint64         `json:"dead_letters"`     // entries dead-lettered since the group was created
	Missed   uint64         `json:"missed,omitempty"` // entries that retention has deleted too early, at most
	Rules    stats.Rules    `json:"rules,omitzero"`
	Backlog  int64          `json:"backlog"` // entries that need a consumer now, or have one

	Shards []stats.GroupShard `json:"shards,omitempty"` // only if a single topic was requested
}

// IsQueue reports whether the group is a work queue, which redelivers unfinished entries to other consumers.
func (g *Group) IsQueue() bool { return len(g.Settings) > 0 && g.Settings[0] == "ACKWAIT" }

// Consumer is a member of a group.
type Consumer struct {
	Name    display.Text `json:"name"`
	Pending int          `json:"pending"`
	Idle    float64      `json:"idle_seconds"`     // time since its last read attempt
	Away    bool         `json:"away"`             // it has not tried to read for longer than its group's allowed lag, and has no job within ACKWAIT
	Got     float64      `json:"inactive_seconds"` // time since it last received an entry; -1 if it never did
	Silent  bool         `json:"silent"`           // it holds pending entries but has stopped reading (Away)
}

// History holds the metrics of the last hour, oldest first. Unknown values are -1.
type History struct {
	Every        float64   `json:"every_seconds"`
	Added        []float64 `json:"added"` // entries per second
	Acknowledged []float64 `json:"acknowledged"`
	Behind       []float64 `json:"behind_seconds"` // maximum over all groups
	Synced       []float64 `json:"synced_seconds"` // 99th percentile of sync latency
}
