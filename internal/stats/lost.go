package stats

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/millrace-io/millrace/internal/display"
)

// LostRange is a run of a stream's cold entries that a node cannot read, and has found no copy of.
type LostRange struct {
	Database int          `json:"database"`
	Stream   display.Text `json:"stream"`
	Shard    *int         `json:"shard,omitempty"` // for a topic, whose other shards may have intact entries between the IDs
	First    string       `json:"first"`
	Last     string       `json:"last"`
	Entries  uint64       `json:"entries"`
	// InLog is true if a restart of the node rebuilds the entries from its log.
	InLog bool `json:"in_log,omitempty"`
	// Compacted is true if the stream has COMPACTBY.
	Compacted bool `json:"compacted,omitempty"`
}

// IDs describes the range within its stream, as in "14 entries from 5-0 to 18-0".
func (r LostRange) IDs() string {
	text := fmt.Sprintf("%s from %s to %s", display.Count(int(r.Entries), "entry", "entries"), r.First, r.Last)
	if r.Shard != nil {
		text += fmt.Sprintf(" in shard %d", *r.Shard)
	}
	return text
}

// LostList is the reply of MILLRACE LOST.
type LostList struct {
	Ranges  []LostRange `json:"ranges"`
	Entries uint64      `json:"entries"`
	Digest  string      `json:"digest"` // identifies the ranges
	// Copies names the copies of the entries outside the cluster, and how to get the entries back.
	Copies string `json:"copies,omitempty"`
	// Unchecked lists the partitions of which no replica has responded.
	Unchecked []uint32 `json:"unchecked_partitions,omitempty"`
}

// Incomplete returns an error if the list does not cover all partitions.
func (l LostList) Incomplete() error {
	if len(l.Unchecked) == 0 {
		return nil
	}
	return fmt.Errorf("no node has checked partition %d: start its nodes, or upgrade them to Millrace 0.8, and run the command again", l.Unchecked[0])
}

// NewLostList returns the list of some ranges.
func NewLostList(ranges []LostRange) LostList {
	list, hash := LostList{Ranges: append([]LostRange{}, ranges...)}, sha256.New()
	for _, r := range ranges {
		list.Entries += r.Entries
		fmt.Fprintf(hash, "%d %q %s\n", r.Database, string(r.Stream), r.IDs())
	}
	list.Digest = hex.EncodeToString(hash.Sum(nil)[:8])
	return list
}
