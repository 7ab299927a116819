package overview

import (
	"slices"
	"time"
)

// Report describes a node, or its whole cluster, at one moment. Its JSON is the reply of MILLRACE OVERVIEW.
type Report struct {
	// Sentence answers whether all is well. Look lists the findings, those that can stop everything first.
	Sentence string `json:"sentence"`
	Look     []Item `json:"look"`

	At      time.Time `json:"at"`
	Alone   bool      `json:"alone"` // the node is in no cluster
	Open    bool      `json:"open"`  // clients need no password
	Nodes   []Node    `json:"nodes"` // the asked one first
	Leaders []Leader  `json:"leaders"`
	Meta    Leader    `json:"meta"`    // of the meta group; without voters: the node does not report them
	Streams []Stream  `json:"streams"` // those with late groups first, then those with the most new entries
	InAll   int       `json:"streams_in_all"`
	// Letters are the streams with dead letters, the one with the newest first.
	Letters []LetterStream `json:"dead_letters"`
	History History        `json:"history"`
}

// Node is a member of the cluster, or the only node.
type Node struct {
	ID      string    `json:"id"`
	Addr    string    `json:"addr"` // where clients connect
	Self    bool      `json:"self"`
	State   string    `json:"state"` // up, down, joining, leaving or removed
	Since   time.Time `json:"since"` // when the node was started, or when it was last seen
	Version string    `json:"version"`
	// Known says that the node has reported the figures below.
	Known bool `json:"known"`

	DiskFree  int64  `json:"disk_free"` // -1: not known
	DiskSize  int64  `json:"disk_size"` // 0: not known, or version 0.2.0, which does not report it
	DiskLow   bool   `json:"disk_low"`
	Memory    int64  `json:"memory"`
	MaxMemory int64  `json:"max_memory"`
	MemoryLow bool   `json:"memory_low"`
	Refuses   bool   `json:"refuses_changes"` // its own log has no room
	Writes    Writes `json:"writes"`          // version 0.2.0 does not report it
	// RefusedSince is since when clients can't write; zero: they can, or the node does not report it, as version 0.2.0.
	RefusedSince time.Time  `json:"writes_refused_since,omitzero"`
	Fsync        string     `json:"fsync"` // the setting; "": the node does not report it
	Differing    int        `json:"replicas_differing"`
	SaveFailed   bool       `json:"snapshot_failed"`
	Unsaved      uint64     `json:"unsaved_entries"` // log entries that the next start applies
	Synced       float64    `json:"synced_seconds"`  // 99 of 100 syncs since the start took at most that long
	Clients      int        `json:"clients"`
	Backups      Backups    `json:"backups"`
	Archive      Archive    `json:"archive,omitzero"`
	OldEntries   OldEntries `json:"old_entries,omitzero"`
	// DiskFull is when the disk will be full at the pace of the last hours; zero: that is not soon, or not known.
	DiskFull time.Time `json:"disk_full_at,omitzero"`
	// CertEnds is when the node's certificate for clients expires; zero: it has none.
	CertEnds time.Time `json:"certificate_ends,omitzero"`
	HTTP     string    `json:"http"`   // where the node shows its pages; "": nowhere
	Lately   []Event   `json:"lately"` // the newest first
	// Overruled has the settings for which the node itself has a value other than the one that CONFIG SET has set
	// for all nodes.
	Overruled []Overruled `json:"settings_overruled"`
	// Move is the move from a Redis whose import reports to the node, in brief; nil: there is none.
	Move *Move `json:"move,omitempty"`
}

// OldEntries describes the entries of streams that a node keeps on disk only.
type OldEntries struct {
	Budget  int64   `json:"stream_memory"` // what that setting comes to, in bytes; 0: all entries stay in memory
	Bytes   int64   `json:"bytes"`         // of the files
	Damaged int     `json:"damaged"`
	Behind  float64 `json:"behind_seconds"` // for how long more of them have waited for the disk than stream-memory allows
}

// Backups describes the backups that the cluster makes by itself, as far as a node knows.
type Backups struct {
	Every   float64   `json:"every_seconds"` // between two backups; 0: none are made
	Last    time.Time `json:"last,omitzero"` // when the last backup was made; before the first one, when the node began to make backups
	File    string    `json:"file"`          // "": there is none yet
	Bytes   int64     `json:"bytes"`
	Running bool      `json:"running"` // the node is making one
	Makes   string    `json:"makes"`   // the name of that backup; "": other nodes need not wait for it
	Failed  bool      `json:"failed"`  // the node's last attempt failed
	Left    bool      `json:"left"`    // the node should make the backups but has no backup-to, so other nodes do
}

// Event is a line of a node's log that an operator wants to see.
type Event struct {
	At   time.Time `json:"at"`
	Text Text      `json:"text"`
	Bad  bool      `json:"bad"`
}

// Leader is the leader of a partition, with the progress of the other nodes.
type Leader struct {
	Partition int               `json:"partition"`
	Node      string            `json:"node"`   // "": there is no leader
	Behind    map[string]uint64 `json:"behind"` // log entries that a node's replica still lacks, by the node's id
	Voters    []string          `json:"voters"` // the nodes of which a majority commits; none: the node does not report them

	Slots string       `json:"slots,omitempty"` // its first and its last one; "": it has none, or the node does not report them
	Bytes int64        `json:"bytes,omitempty"` // in memory, and of its old entries
	Gives *Handover    `json:"gives,omitempty"`
	Moves *ReplicaMove `json:"moves,omitempty"`
	// Everywhere says that it is on all nodes, Pinned that an operator has named its nodes.
	Everywhere bool   `json:"on_all_nodes,omitempty"`
	Pinned     bool   `json:"pinned,omitempty"`
	Unsplit    string `json:"does_not_split,omitempty"` // why not, though it should
	// Degraded describes the replicas that are down, missing or far behind. Takes is the partition whose slots it is receiving.
	Degraded string `json:"degraded,omitempty"`
	Takes    *int   `json:"takes_from,omitempty"`
	Wanted   int    `json:"replicas_wanted,omitempty"` // by the setting replicas; 0: that does not apply
}

// ReplicaMove is replicas on their way to other nodes.
type ReplicaMove struct {
	From    []string `json:"from"`
	To      []string `json:"to"`
	Percent int      `json:"percent"`
	Why     string   `json:"why"`
	Waits   string   `json:"waits,omitempty"` // what keeps a new replica from being made
}

// Handover is slots on their way to another partition.
type Handover struct {
	To        int    `json:"to"`
	Slots     string `json:"slots"`
	Percent   int    `json:"percent"` // of these that have arrived
	Why       string `json:"why"`
	Waits     string `json:"waits"` // what keeps the next ones back; "": nothing
	Cancelled bool   `json:"cancelled"`
	Stalled   bool   `json:"stalled,omitempty"` // it has waited for some seconds
}

// Streams is the reply of MILLRACE STREAMS.
type Streams struct {
	Streams []Stream `json:"streams"`
	InAll   int      `json:"streams_in_all"` // how many match
}

// Stream is a stream with the first of its groups.
type Stream struct {
	Database  int     `json:"database"`
	Name      Text    `json:"name"`
	Length    uint64  `json:"length"`
	First     int64   `json:"first"` // IDs of the first and last entry, in ms
	Last      int64   `json:"last"`
	Added     uint64  `json:"added"` // in the last minute
	OnDisk    OnDisk  `json:"on_disk,omitzero"`
	Scheduled int     `json:"scheduled"` // entries that will be added later
	Settings  []Text  `json:"settings"`  // the options that XQ.SET was given for the stream
	Groups    []Group `json:"groups"`
	InAll     int     `json:"groups_in_all"`
}

// OnDisk are the entries of a stream that are not in memory.
type OnDisk struct {
	Entries uint64 `json:"entries"`
	Bytes   int64  `json:"bytes"` // before compression
	Last    int64  `json:"last"`  // ID up to which they reach, in ms
}

// Late reports whether one of the stream's groups is late.
func (s *Stream) Late() bool {
	return slices.ContainsFunc(s.Groups, func(g Group) bool { return g.Late })
}

// Group is a consumer group.
type Group struct {
	Name    Text  `json:"name"`
	Lag     int64 `json:"lag"` // entries still to be delivered
	Pending int   `json:"pending"`
	// Behind is the age of the oldest entry still to be delivered, Stuck how long the oldest pending entry has
	// waited; both in seconds.
	Behind    float64    `json:"behind_seconds"`
	Stuck     float64    `json:"stuck_seconds"`
	Late      bool       `json:"late"`
	Repeated  string     `json:"repeated"` // ID of a pending entry that was delivered again and again, "" if there is none
	Times     int        `json:"times"`    // how often it was delivered
	Consumers []Consumer `json:"consumers"`
	InAll     int        `json:"consumers_in_all"`

	Settings []Text `json:"settings"`                   // the options that XQ.SET was given; none: it is a plain group
	InFlight int    `json:"in_flight"`                  // pending entries that a consumer has
	Held     int    `json:"held"`                       // pending entries that are held until they are due
	Waiting  int    `json:"waiting"`                    // pending entries that wait for another entry with the same value of ORDERBY
	Blocked  bool   `json:"blocked_by_order,omitempty"` // the waiting entries cause the group's lag
	Dead     uint64 `json:"dead_letters"`               // entries that became dead letters since the group was made
}

// IsQueue reports whether the group is a work queue, whose readers also get what others did not finish.
func (g *Group) IsQueue() bool { return slices.Contains(g.Settings, "ACKWAIT") }

// Consumer is a member of a group.
type Consumer struct {
	Name    Text    `json:"name"`
	Pending int     `json:"pending"`
	Idle    float64 `json:"idle_seconds"`     // since it last asked for entries
	Away    bool    `json:"away"`             // it has asked for none for longer than its group may lag
	Got     float64 `json:"inactive_seconds"` // since it last got an entry, -1: never
	Silent  bool    `json:"silent"`           // it is away, and holds entries
}

// History has the figures of the last hour, the newest last. A figure that is not known is -1.
type History struct {
	Every        float64   `json:"every_seconds"`
	Added        []float64 `json:"added"` // entries a second
	Acknowledged []float64 `json:"acknowledged"`
	Behind       []float64 `json:"behind_seconds"` // of the group that is furthest behind
	Synced       []float64 `json:"synced_seconds"` // 99 of 100 syncs took at most that long
}
