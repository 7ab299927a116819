package overview

import (
	"math"
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// fills reports whether the disk will soon be full.
func (n *Node) fills() bool { return !n.DiskFull.IsZero() }

// fullIn returns the time until the disk is full, such as " in 9 hours", or "" if it will not be full soon.
func (n *Node) fullIn(now time.Time) string {
	if !n.fills() {
		return ""
	}
	return " in " + display.Age(max(n.DiskFull.Sub(now), 0))
}

// needsDiskFor describes what a node with DiskLow lacks free space for.
func (n *Node) needsDiskFor() string {
	if n.ColdEntries.Budget > 0 {
		return "another day of cold entries"
	}
	return "the next snapshot"
}

// DiskUsed returns the used disk space, in bytes.
func (n *Node) DiskUsed() int64 { return max(n.DiskSize-n.DiskFree, 0) }

// disk describes the node with the worst disk. Full or nearly full disks rank first, then disks that are filling up, then the disk
// with the least free space.
func (r *Report) disk() Vital {
	const far = 1 << 61 // larger than any disk
	n := r.scarcest(func(n *Node) int64 {
		switch {
		case n.DiskFree < 0: // unknown
			return math.MaxInt64
		case n.Refuses || n.DiskLow:
			return n.DiskFree - 2*far
		case n.fills():
			return n.DiskFree - far
		}
		return n.DiskFree
	})
	if n == nil || n.DiskFree < 0 {
		return Vital{Name: "Disk", Is: "unknown"}
	}
	v := Vital{Name: "Disk", Is: display.Bytes(n.DiskFree) + " free", Harm: n.DiskLow || n.Refuses}
	if n.DiskSize > 0 {
		v.Share = display.Percent(n.DiskUsed(), n.DiskSize)
		v.More = display.Bytes(n.DiskUsed()) + " of " + display.Bytes(n.DiskSize) + " used"
	}
	v.More = r.on(n, v.More)
	if n.ColdEntries.Files > 0 {
		v.More = both(v.More, display.Bytes(n.ColdEntries.Files)+" of cold entries")
	}
	if n.fills() && !n.Refuses {
		v.More = both(v.More, "full"+n.fullIn(r.At))
	}
	return v
}
