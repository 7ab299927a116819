package log

import "sync/atomic"

// Stats holds the log's statistics. Counters start at Open.
type Stats struct {
	Syncs      uint64 // segment syncs, by writes and in everysec mode
	Writes     uint64
	Bytes      uint64 // frame bytes written
	Segments   int    // current number of segment files
	Spare      bool   // a spare segment is ready
	LogBytes   int64  // size of the log, excluding preallocated space
	LogEntries uint64 // entries of all groups that are still on disk, including compacted ones
}

type counters struct {
	syncs, writes, bytes atomic.Uint64
	end                  atomic.Int64 // end of the written part of the active segment
}

func (c *counters) wrote(n int64) {
	if n > 0 {
		c.writes.Add(1)
		c.bytes.Add(uint64(n))
	}
}

// Written returns Stats.Bytes without taking a lock.
func (l *Log) Written() uint64 { return l.stats.bytes.Load() }

// Stats returns the current statistics.
func (l *Log) Stats() Stats {
	s := Stats{Syncs: l.stats.syncs.Load(), Writes: l.stats.writes.Load(), Bytes: l.stats.bytes.Load()}
	l.segMu.RLock()
	s.Segments = len(l.segs)
	for _, seg := range l.segs[:max(s.Segments-1, 0)] {
		s.LogBytes += seg.size
	}
	l.segMu.RUnlock()
	s.LogBytes += l.stats.end.Load()
	s.Spare = l.spare.exists.Load()
	for _, g := range l.Groups() {
		g.mu.RLock()
		s.LogEntries += uint64(len(g.index.list))
		g.mu.RUnlock()
	}
	return s
}
