package chain

import (
	"slices"
	"time"
)

// Head is what the first line of a file says. All times are by the clock of partition 0.
type Head struct {
	Chain   string    `json:"chain"`
	Number  uint64    `json:"number"`
	Time    time.Time `json:"time"`    // no entry of the file is later
	Version string    `json:"version"` // of Millrace
	Level   uint32    `json:"level"`   // that a program must know to apply the entries
	Cluster string    `json:"cluster"` // that has written it
	Node    string    `json:"node"`

	Partitions []Stretch `json:"partitions"`
	Moments    []Moment  `json:"moments,omitempty"` // those that this file completes, oldest first
	Reached    Moment    `json:"reached"`           // the last moment of the chain so far

	// Gap says why entries are missing in front of this file. Since is the number of the last file with a Gap; the first one has one.
	Gap   string `json:"gap,omitempty"`
	Since uint64 `json:"since"`
	// Lost is the time of the last file with a Gap, other than the first.
	Lost time.Time `json:"lost,omitzero"`
	// Replay is about how long it takes to apply all files so far.
	Replay int64 `json:"replay_ms"`
	// Next is when the next file comes at the latest, if all is well. Within is the writer's backup-log-within.
	Next   int64 `json:"next_ms"`
	Within int64 `json:"within_ms,omitempty"`
	// Demoted says that the cluster takes no change any more: this is its last file.
	Demoted  bool     `json:"demoted,omitempty"`
	Takeover Takeover `json:"takeover,omitzero"` // the last one

	// Dealt is how many partitions the first cluster was made with. Arranged says that slots have moved since, and Highest is the highest number
	// that a partition has had.
	Dealt     int    `json:"dealt"`
	Arranged  bool   `json:"arranged,omitempty"`
	Highest   uint32 `json:"highest"`
	Databases int    `json:"databases"`

	Key     string `json:"key,omitempty"` // the public key for which the body is encrypted
	Packing string `json:"packing"`
	Bytes   int64  `json:"bytes"` // of the entries, before they are packed
	Sum     string `json:"sum"`
	Before  string `json:"before,omitempty"`
	// Hash is what the next file has as Before. Encode and ParseHead set it.
	Hash string `json:"-"`
}

// Stretch is what a file has of a partition: the entries behind After, up to Last.
type Stretch struct {
	Number uint32 `json:"number"`
	After  uint64 `json:"after"`
	Last   uint64 `json:"last"`
	Term   uint64 `json:"term,string"`     // of Last; as a number most readers of JSON would round it
	Empty  bool   `json:"empty,omitempty"` // the partition has given all its slots away
	Digest Digest `json:"digest,omitzero"` // the newest that is known
}

// Digest is the hash of a partition's state at a log entry. Only the same version of Millrace makes the same one.
type Digest struct {
	Index   uint64 `json:"index"`
	Sum     string `json:"sum"`
	Version string `json:"version"`
}

// Takeover is a change of the cluster that writes.
type Takeover struct {
	Count   uint64    `json:"count"` // how many there were, with this one
	File    uint64    `json:"file"`
	Time    time.Time `json:"time"`
	Orderly bool      `json:"orderly,omitempty"` // the cluster before was demoted
	// Has is the time before which all that the cluster before has acknowledged is in the chain.
	Has time.Time `json:"has,omitzero"`
	// Wait is for how long after that file the cluster before may still take changes.
	Wait int64 `json:"wait_ms,omitempty"`
}

// Positions has an index of the log for each partition.
type Positions map[uint32]uint64

// Covers reports whether no position is before that of the same partition in o. Partitions come and go, so one that only p or only o has
// does not count.
func (p Positions) Covers(o Positions) bool {
	for number, index := range o {
		if has, both := p[number]; both && has < index {
			return false
		}
	}
	return true
}

// Moment is a state to which one can go back: see invariant 2.
type Moment struct {
	Time time.Time `json:"time"`
	At   Positions `json:"at"`
}

// Stretch returns what the file has of a partition, nil if it does not list it.
func (h *Head) Stretch(number uint32) *Stretch {
	if i := slices.IndexFunc(h.Partitions, func(s Stretch) bool { return s.Number == number }); i >= 0 {
		return &h.Partitions[i]
	}
	return nil
}

// Ends returns where the partitions end in this file.
func (h *Head) Ends() Positions {
	ends := make(Positions, len(h.Partitions))
	for _, s := range h.Partitions {
		ends[s.Number] = s.Last
	}
	return ends
}

// Begins returns where the partitions have ended before this file.
func (h *Head) Begins() Positions {
	begins := make(Positions, len(h.Partitions))
	for _, s := range h.Partitions {
		begins[s.Number] = s.After
	}
	return begins
}

// Idle reports whether the file has no entries.
func (h *Head) Idle() bool { return h.Bytes == 0 }

// TakesOver reports whether the file is that of a takeover.
func (h *Head) TakesOver() bool { return h.Takeover.File == h.Number }

// EachEntryIsAMoment reports whether there is only one partition, and always was.
func (h *Head) EachEntryIsAMoment() bool { return len(h.Partitions) == 1 && !h.Arranged }

// Following returns the head of the next file, as long as that has no entries.
func (h *Head) Following() Head {
	next := *h
	next.Number, next.Before, next.Hash = h.Number+1, h.Hash, ""
	next.Moments, next.Gap, next.Demoted, next.Partitions = nil, "", false, slices.Clone(h.Partitions)
	for i := range next.Partitions {
		next.Partitions[i].After = next.Partitions[i].Last
	}
	return next
}

// Reach adds a moment to the file.
func (h *Head) Reach(m Moment) {
	if m.Time.Before(h.Reached.Time) {
		m.Time = h.Reached.Time
	}
	h.Moments, h.Reached = append(h.Moments, m), m
}
