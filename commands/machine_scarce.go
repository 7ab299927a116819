package commands

import (
	"errors"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// One short command can start an index of a stream that is larger than memory: COMPACTBY, or the
// sub-queues of a group. Replicas must agree on where that work stops, so none consults its own memory.
// The leader logs when its memory becomes scarce, and when that ends.

const (
	// internalScarce is the internal command that sets keyspace.State.MaxBacklog.
	internalScarce = "scarce"

	// scarceRetry is the interval at which a stream that waits for memory is maintained, in ms.
	scarceRetry = 2000
)

// scarcities lists from which percentage of maxmemory a MaxBacklog applies, and until which it stays.
// The rest of the memory is left to clients. Short backlogs wait only as a last resort: a small node
// may always be nearly full. The lowest limit exceeds keepUpEvery, so that new entries never wait.
var scarcities = [...]struct {
	from, until int64
	maxBacklog  int
}{
	{from: 95, until: 93, maxBacklog: keyspace.LowestBacklog},
	{from: 85, until: 80, maxBacklog: 4096},
}

var errIndexingWaits = errors.New("TRYAGAIN the stream is still being indexed for COMPACTBY, which waits for memory: raise maxmemory")

// WatchMemory sets the function that returns the node's memory use and maxmemory, which is 0 for no
// limit. Only Maintenance and NextMaintenance call it.
func (m *Machine) WatchMemory(measure func() (used, limit int64)) { m.memory = measure }

// scarcityChange returns the internal command that brings the state up to date with the node's memory,
// or nil.
func (m *Machine) scarcityChange() [][]byte {
	if m.memory == nil || m.level < feature.ScarceMemory {
		return nil
	}
	used, limit := m.memory()
	was := m.state.MaxBacklog()
	if next := maxBacklogFor(used, limit, was); next != was {
		return numericCommand(internalScarce, uint64(next))
	}
	return nil
}

// scarcityIsDue reports whether a change must be logged although no stream is due, because a history or
// a release may depend on it.
func (m *Machine) scarcityIsDue() bool {
	_, maintained := m.state.NextMaintenance()
	return maintained && m.level >= feature.TextsFirst && m.scarcityChange() != nil
}

// IsMemoryScarce reports whether a leader that uses so much of a limit logs that its memory is scarce.
func IsMemoryScarce(used, limit int64) bool { return maxBacklogFor(used, limit, 0) > 0 }

func maxBacklogFor(used, limit int64, was int) int {
	if limit == 0 {
		return 0
	}
	percent := used * 100 / limit
	for _, s := range scarcities {
		stays := was > 0 && was <= s.maxBacklog && percent >= s.until
		if stays || percent >= s.from {
			return s.maxBacklog
		}
	}
	return 0
}

func applyScarce(m *Machine, args [][]byte) {
	if len(args) != 1 {
		return
	}
	if entries, err := strconv.ParseUint(string(args[0]), 10, 31); err == nil {
		m.state.SetMaxBacklog(int(entries))
	}
}

// maxBacklogOf returns 0 for a read on a view, which starts no work.
func maxBacklogOf(c *Call) int {
	if c.State == nil {
		return 0
	}
	return c.State.MaxBacklog()
}

// IndexAwaitsMemory reports whether the indexing of a stream waits under a keyspace.State.MaxBacklog.
func IndexAwaitsMemory(s *keyspace.StreamValue, maxBacklog int) bool {
	grows := s.Index() != nil && s.Index().Grows()
	return maxBacklog > 0 && grows && s.Len() > uint64(maxBacklog)
}

// indexingError returns the error for a command that needs an index that is Building.
func indexingError(c *Call, s *keyspace.StreamValue) error {
	if IndexAwaitsMemory(s, maxBacklogOf(c)) {
		return errIndexingWaits
	}
	return errIndexing
}
