package fitness

import (
	"slices"
	"time"
)

// Report is what a node has measured. The zero value stands for a reachable node that sends none.
type Report struct {
	Boot uint64 `json:"boot"`
	// Delay is the most by which the process has recently been late for a timer, and UsualDelay the median.
	Delay      time.Duration         `json:"delay,omitempty"`
	UsualDelay time.Duration         `json:"usual_delay,omitempty"`
	Disk       DiskReport            `json:"disk"`
	Links      map[uint64]LinkReport `json:"links"` // by node
	// Padding has no meaning. It tests whether a link carries large packets.
	Padding string `json:"padding,omitempty"`
}

// IsOverdue reports whether an operation of the node has exceeded a limit, apart from the delay of its process.
func (r Report) IsOverdue(took, limit time.Duration) bool { return took-r.Delay >= limit }

// DiskReport describes a node's disk.
type DiskReport struct {
	Timing // of the writes of its log
	// Read is the age of the oldest unfinished read of any file.
	Read time.Duration `json:"read,omitempty"`
	Full bool          `json:"full,omitempty"`
	Low  bool          `json:"low,omitempty"` // the node rejects writes that add data
	// CopySpace is how many bytes of rewritten packs the node can store. It is set only with Low.
	CopySpace int64 `json:"copy_space,omitempty"`
}

// LinkReport describes the round trips to another node, and the connection in each direction.
type LinkReport struct {
	Timing
	Out bool `json:"out,omitempty"`
	In  bool `json:"in,omitempty"`
}

// Timing summarizes recent durations. A value is 0 if it is unknown.
type Timing struct {
	Sustained time.Duration `json:"sustained,omitempty"` // the shortest of the last few
	Latest    time.Duration `json:"latest,omitempty"`
	Pending   time.Duration `json:"pending,omitempty"` // the age of the oldest unfinished operation
}

// current returns how long an operation takes now.
func (t Timing) current() time.Duration { return max(t.Latest, t.Pending) }

// Samples holds the last durations of an operation, the newest first.
type Samples [4]time.Duration

// Add records a duration.
func (s *Samples) Add(d time.Duration) {
	copy(s[1:], s[:])
	s[0] = max(d, time.Microsecond)
}

// Timing returns the summary.
func (s *Samples) Timing(pending time.Duration) Timing {
	return Timing{Sustained: slices.Min(s[:]), Latest: s[0], Pending: pending}
}

// Delays holds how late a process was for its last ticks.
type Delays struct {
	ring  [12]time.Duration
	added int
}

// Add records the delay of a tick.
func (d *Delays) Add(delay time.Duration) {
	d.ring[d.added%len(d.ring)] = delay
	d.added++
}

// Summary returns the median and the longest delay, or zeros before the first tick. Only recorded ticks count,
// because a new process measures its links before the ring is full.
func (d *Delays) Summary() (usual, longest time.Duration) {
	ring := d.ring
	sorted := ring[:min(max(d.added, 1), len(ring))]
	slices.Sort(sorted)
	return sorted[len(sorted)/2], sorted[len(sorted)-1]
}
