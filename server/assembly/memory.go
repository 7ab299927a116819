package assembly

import (
	"sync/atomic"

	"github.com/millrace-io/millrace/server/host/memory"
)

// memoryUse accounts for the node's memory: that of the partitions, plus HTTP requests and reply backlogs.
type memoryUse struct {
	*memory.Footprint
	requests atomic.Int64 // bytes of HTTP requests that have not been converted to commands yet
	unread   atomic.Int64 // bytes in long backlogs of replies
}

// newMemoryUse returns a memoryUse. partitions returns the bytes that the partitions use.
func newMemoryUse(partitions func() int64) *memoryUse {
	m := &memoryUse{}
	m.Footprint = memory.New(func() int64 { return partitions() + m.requests.Load() + m.unread.Load() })
	return m
}

// reserve reserves memory for a request. It returns false if that would exceed maxmemory.
func (m *memoryUse) reserve(bytes int) bool {
	if m.Exceeds(int64(bytes)) {
		return false
	}
	m.requests.Add(int64(bytes))
	m.Counted()
	return true
}

func (m *memoryUse) free(bytes int) { m.requests.Add(-int64(bytes)) }
