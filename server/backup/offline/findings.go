package offline

import (
	"fmt"
	"strings"
	"time"
)

// Findings are the result of Examine. Their JSON form is the output of millrace check --output json.
type Findings struct {
	Node       string          `json:"node"`
	Cluster    string          `json:"cluster"`
	Created    time.Time       `json:"created"`
	Partitions int             `json:"partitions"`
	Damage     string          `json:"damage"` // empty if nothing is corrupt
	Segments   []FoundSegment  `json:"segments"`
	Groups     []FoundGroup    `json:"groups"`
	Torn       *FoundTail      `json:"torn_tail"` // nil if there is no torn tail
	Unused     []string        `json:"unused"`    // files that hold no data
	Snapshots  []FoundSnapshot `json:"snapshots"`
	Packs      FoundPacks      `json:"packs"`
	History    FoundHistory    `json:"history"`
}

// FoundSegment describes a log segment.
type FoundSegment struct {
	Path    string `json:"path"`
	Frames  int    `json:"frames"`
	Entries int    `json:"entries"`
	Used    int64  `json:"used_bytes"`
	Bytes   int64  `json:"bytes"` // size of the file
}

// FoundGroup describes the log of one Raft group.
type FoundGroup struct {
	Group uint32 `json:"group"`
	First uint64 `json:"first"` // first and last entry index; 0 if there are no entries
	Last  uint64 `json:"last"`
	Bytes int64  `json:"bytes"`
	Term  uint64 `json:"term"`
}

// FoundTail is a torn write at the end of the log. Nothing in it was acknowledged, and the next start truncates it.
type FoundTail struct {
	Path   string `json:"path"`
	Offset int64  `json:"offset"`
	Bytes  int64  `json:"bytes"`
}

// FoundSnapshot describes a snapshot of a Raft group. For a corrupt snapshot only Group and Damage are set.
type FoundSnapshot struct {
	Group   uint32        `json:"group"`
	ID      string        `json:"id"`
	Index   uint64        `json:"index"` // last included log entry
	Term    uint64        `json:"term"`
	Bytes   int64         `json:"bytes"`
	Members []FoundMember `json:"members"`
	Damage  string        `json:"damage"` // empty if the snapshot is intact
}

// FoundHistory describes the stored metrics history for the console's plots. Corruption there loses part of a plot, but no data.
type FoundHistory struct {
	Files   int   `json:"files"`
	Bytes   int64 `json:"bytes"`
	Damaged int64 `json:"damaged_bytes"`
}

// FoundMember is a node that belonged to the cluster when a snapshot was taken.
type FoundMember struct {
	ID    string `json:"id"`
	Voter bool   `json:"voter"`
}

// String returns the findings as text, one per line.
func (f *Findings) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "node %s of cluster %s, created on %s\n", f.Node, f.Cluster, f.Created.Format(time.DateOnly))
	if f.Partitions > 1 {
		fmt.Fprintf(&b, "%d partitions, in Raft groups 1 to %d\n", f.Partitions, f.Partitions)
	}
	for _, s := range f.Segments {
		fmt.Fprintf(&b, "segment %s: %d frames, %d entries, %d of %d bytes used\n", s.Path, s.Frames, s.Entries, s.Used, s.Bytes)
	}
	for _, g := range f.Groups {
		fmt.Fprintf(&b, "group %d: entries %d to %d, %d bytes, term %d\n", g.Group, g.First, g.Last, g.Bytes, g.Term)
	}
	if t := f.Torn; t != nil {
		fmt.Fprintf(&b, "torn tail: %s from offset %d, %d bytes: never acknowledged; the next start truncates it\n", t.Path, t.Offset, t.Bytes)
	}
	for _, path := range f.Unused {
		fmt.Fprintf(&b, "unused: %s\n", path)
	}
	for i := range f.Snapshots {
		b.WriteString(f.Snapshots[i].line())
	}
	b.WriteString(f.Packs.lines())
	if h := f.History; h.Files > 0 {
		fmt.Fprintf(&b, "metrics history: %d files, %d bytes, %d bytes damaged\n", h.Files, h.Bytes, h.Damaged)
	}
	return b.String()
}

func (s *FoundSnapshot) line() string {
	if s.Damage != "" {
		return fmt.Sprintf("snapshot of group %d: %s\n", s.Group, s.Damage)
	}
	var members []string
	for _, m := range s.Members {
		suffrage := "Nonvoter"
		if m.Voter {
			suffrage = "Voter"
		}
		members = append(members, fmt.Sprintf("%s (%s)", m.ID, suffrage))
	}
	return fmt.Sprintf("snapshot %s of group %d: index %d, term %d, %d bytes, intact; members %s\n",
		s.ID, s.Group, s.Index, s.Term, s.Bytes, strings.Join(members, ", "))
}
