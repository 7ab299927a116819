package stats

import (
	"bytes"
	"cmp"
	"time"
)

// ClockTolerance is the largest clock offset that causes no warning.
const ClockTolerance = 5 * time.Second

// Clocks holds how far a node's clocks are ahead of the time on which most nodes agree. Negative values mean behind.
type Clocks struct {
	System    time.Duration
	Partition time.Duration // of the partition that differs most, among those that the node leads
}

// ClockStep is a correction of a partition's clock.
type ClockStep struct {
	Partition int   `json:"partition"`
	By        int64 `json:"by_ms"`
}

// FutureStream is a stream whose last ID is ahead of its partition's clock.
type FutureStream struct {
	Database int
	Stream   []byte
	Last     int64 // the time in that ID, in Unix ms
}

// MergeFutureStreams sorts the streams in place, and merges the shards of a topic.
func MergeFutureStreams(all []FutureStream) []FutureStream {
	return mergeEqual(all, func(a, b FutureStream) int {
		return cmp.Or(cmp.Compare(a.Database, b.Database), bytes.Compare(a.Stream, b.Stream))
	}, func(to, from *FutureStream) { to.Last = max(to.Last, from.Last) })
}
