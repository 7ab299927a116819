package chain

import (
	"maps"
	"slices"
	"time"
)

// Head is the header of an archived log file, stored as its first line. All times are by the clock of partition 0.
type Head struct {
	Chain   string    `json:"chain"`
	Number  uint64    `json:"number"`
	Time    time.Time `json:"time"`    // upper bound on the times of the file's entries
	Version string    `json:"version"` // Millrace version
	Level   uint32    `json:"level"`   // the feature level required to apply the entries
	Cluster string    `json:"cluster"` // ID of the cluster that wrote the file
	Node    string    `json:"node"`

	Partitions []Stretch `json:"partitions"`
	Moments    []Moment  `json:"moments,omitempty"` // recovery points that this file completes, oldest first
	Reached    Moment    `json:"reached"`           // the latest recovery point in this file or an earlier one
	// Stepped holds the first recovery point after each step of the clock, without positions, oldest first.
	Stepped []Moment `json:"clock_stepped,omitempty"`

	// Gap, if not empty, is the reason why log entries are missing before this file. Since is the number of the last file with a Gap.
	// The first file of an archived log always has a Gap.
	Gap   string `json:"gap,omitempty"`
	Since uint64 `json:"since"`
	// Lost is the time when log entries were last lost: that of the last file with a Gap, not counting the first file.
	Lost time.Time `json:"lost,omitzero"`
	// Replay estimates the time needed to apply all files so far.
	Replay int64 `json:"replay_ms"`
	// Next is the maximum time until the next file in normal operation. Within is the backup-log-within setting of the node that wrote
	// this file. Both are in milliseconds.
	Next   int64 `json:"next_ms"`
	Within int64 `json:"within_ms,omitempty"`
	// Demoted is true if the cluster no longer accepts writes, so that this is its last file.
	Demoted  bool     `json:"demoted,omitempty"`
	Takeover Takeover `json:"takeover,omitzero"` // the most recent promotion of a standby

	// Dealt is the initial partition count of the first cluster. Arranged is true if slots have been migrated since. Highest is the
	// highest partition number ever used.
	Dealt     int    `json:"dealt"`
	Arranged  bool   `json:"arranged,omitempty"`
	Highest   uint32 `json:"highest"`
	Databases int    `json:"databases"`

	Key     string `json:"key,omitempty"` // the public key to which the body is encrypted
	Packing string `json:"packing"`
	Bytes   int64  `json:"bytes"` // uncompressed size of the entries
	Sum     string `json:"sum"`
	Before  string `json:"before,omitempty"`
	// Hash is the SHA-256 of this file's first line, which the next file stores in Before. Encode and ParseHead set it.
	Hash string `json:"-"`
}

// Stretch is the range of a partition's log in a file: the indexes in (After, Last].
type Stretch struct {
	Number uint32 `json:"number"`
	After  uint64 `json:"after"`
	Last   uint64 `json:"last"`
	Term   uint64 `json:"term,string"`     // term of Last; a string because most JSON parsers would round the number
	Empty  bool   `json:"empty,omitempty"` // the partition no longer owns any slots
	Digest Digest `json:"digest,omitzero"` // the latest known state digest
}

// Digest is the hash of a partition's state at a log index. Digests are comparable only within one Millrace version.
type Digest struct {
	Index   uint64 `json:"index"`
	Sum     string `json:"sum"`
	Version string `json:"version"`
}

// Takeover records the promotion of a standby cluster, which writes the archived log from then on.
type Takeover struct {
	Count   uint64    `json:"count"` // number of promotions, including this one
	File    uint64    `json:"file"`
	Time    time.Time `json:"time"`
	Orderly bool      `json:"orderly,omitempty"` // the previous cluster was demoted first
	// Has is the time up to which the archived log holds every write that the previous primary acknowledged.
	Has time.Time `json:"has,omitzero"`
	// Wait is how long, in milliseconds, the previous primary may still accept writes after the promotion is archived.
	Wait int64 `json:"wait_ms,omitempty"`
}

// Positions maps each partition to a log index.
type Positions map[uint32]uint64

// Covers reports whether every position in p is at least that of the same partition in o. Partitions are added and removed over time,
// so those missing from either side are ignored.
func (p Positions) Covers(o Positions) bool {
	for number, index := range o {
		if has, both := p[number]; both && has < index {
			return false
		}
	}
	return true
}

// Moment is a recovery point: a consistent cut with one log position per partition. See invariant 2 in the package documentation.
type Moment struct {
	Time time.Time `json:"time"`
	At   Positions `json:"at"`
	// Steps is how often the clock had been stepped. Recovery points are ordered by Steps, then by Time.
	Steps uint32 `json:"clock_steps,omitempty"`
}

// Repeats reports whether m adds nothing to an earlier recovery point.
func (m Moment) Repeats(earlier Moment) bool {
	return maps.Equal(m.At, earlier.At) && m.Steps <= earlier.Steps
}

// StepsAt returns the number of clock steps before a time. If the clock has shown that time more than once, the last one counts.
func (h *Head) StepsAt(t time.Time) uint32 {
	for _, m := range slices.Backward(h.Stepped) {
		if !m.Time.After(t) {
			return m.Steps
		}
	}
	return 0
}

// EarliestSince returns the lowest time of the recovery points from a backup on, given its time and
// clock steps. A later step may have set the clock back.
func (h *Head) EarliestSince(t time.Time, steps uint32) time.Time {
	for _, m := range h.Stepped {
		if m.Steps > steps && m.Time.Before(t) {
			t = m.Time
		}
	}
	return t
}

// Stretch returns the file's log range for a partition, or nil if the partition is not listed.
func (h *Head) Stretch(number uint32) *Stretch {
	if i := slices.IndexFunc(h.Partitions, func(s Stretch) bool { return s.Number == number }); i >= 0 {
		return &h.Partitions[i]
	}
	return nil
}

// Ends returns each partition's position at the end of this file.
func (h *Head) Ends() Positions {
	ends := make(Positions, len(h.Partitions))
	for _, s := range h.Partitions {
		ends[s.Number] = s.Last
	}
	return ends
}

// Begins returns each partition's position at the start of this file.
func (h *Head) Begins() Positions {
	begins := make(Positions, len(h.Partitions))
	for _, s := range h.Partitions {
		begins[s.Number] = s.After
	}
	return begins
}

// Idle reports whether the file has no entries.
func (h *Head) Idle() bool { return h.Bytes == 0 }

// TakesOver reports whether this file records the promotion of a standby.
func (h *Head) TakesOver() bool { return h.Takeover.File == h.Number }

// EachEntryIsAMoment reports whether every entry is a recovery point, which holds if there has only ever been one partition.
func (h *Head) EachEntryIsAMoment() bool { return len(h.Partitions) == 1 && !h.Arranged }

// Following returns the header for the next file, with no entries yet.
func (h *Head) Following() Head {
	next := *h
	next.Number, next.Before, next.Hash = h.Number+1, h.Hash, ""
	next.Moments, next.Gap, next.Demoted, next.Partitions = nil, "", false, slices.Clone(h.Partitions)
	for i := range next.Partitions {
		next.Partitions[i].After = next.Partitions[i].Last
	}
	return next
}

// Reach adds a recovery point to the file.
func (h *Head) Reach(m Moment) {
	switch {
	case m.Steps > h.Reached.Steps:
		h.Stepped = append(slices.Clip(h.Stepped), Moment{Time: m.Time, Steps: m.Steps})
		if h.Lost.After(m.Time) {
			h.Lost = m.Time
		}
	case m.Steps < h.Reached.Steps, m.Time.Before(h.Reached.Time):
		m.Time, m.Steps = h.Reached.Time, h.Reached.Steps
	}
	h.Moments, h.Reached = append(h.Moments, m), m
}
