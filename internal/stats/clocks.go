package stats

import (
	"cmp"
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// ClockTolerance is the largest clock offset that causes no warning.
const ClockTolerance = 5 * time.Second

// Clocks holds how far a node's clocks are ahead of the time on which most nodes agree. Negative values mean behind.
type Clocks struct {
	Now       time.Time `json:"now"` // by its system clock
	System    float64   `json:"system_offset_seconds"`
	Partition float64   `json:"partition_offset_seconds"` // of the partition that differs most, among those that the node leads
}

// ClockStep is a correction of a partition's clock.
type ClockStep struct {
	Partition int   `json:"partition"`
	By        int64 `json:"by_ms"`
}

// FutureStream is a stream whose last ID is ahead of its partition's clock.
type FutureStream struct {
	Database int          `json:"database"`
	Stream   display.Text `json:"stream"`
	Last     int64        `json:"last"` // the time in that ID, in Unix ms
}

// MergeFutureStreams sorts the streams in place, and merges the shards of a topic.
func MergeFutureStreams(all []FutureStream) []FutureStream {
	return mergeEqual(all, func(a, b FutureStream) int {
		return cmp.Or(cmp.Compare(a.Database, b.Database), cmp.Compare(a.Stream, b.Stream))
	}, func(to, from *FutureStream) { to.Last = max(to.Last, from.Last) })
}
