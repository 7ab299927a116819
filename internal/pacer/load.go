package pacer

import "time"

// Load is how much clients write.
type Load uint8

// The loads. Only under a light one do short steps pay: without clients nobody waits, and under a heavy load
// clients wait for each other, and background work must keep up with them.
const (
	Idle Load = iota
	Light
	Heavy
)

const (
	idleAfter = 250 * time.Millisecond
	// idleAfterOne applies to a single write on an idle node, which is often the command that starts a job.
	idleAfterOne = 25 * time.Millisecond
	// The rates per second above which the load is heavy.
	heavyWrites = 20_000
	heavyBytes  = 32 << 20
	// sampleEvery is the shortest interval over which rates and sync times are averaged.
	sampleEvery = 50 * time.Millisecond
	// The log is slow if its writes take twice as long as without background work, plus slowMargin.
	slowMargin = 500 * time.Microsecond
)

// Log holds the counters of the node's log.
type Log struct {
	Bytes   uint64
	Writes  int64
	Took    time.Duration // by all writes and their syncs
	Pending time.Duration // the age of an unfinished write, or 0
}

// WatchLog sets the function that reads the log's counters. It must not block.
func (p *Pacer) WatchLog(read func() Log) { p.log.Store(&read) }

func (p *Pacer) readLog() Log {
	if p != nil {
		if read := p.log.Load(); read != nil {
			return (*read)()
		}
	}
	return Log{}
}

// NoteWrites records that a log entry with n commands of clients was applied.
func (p *Pacer) NoteWrites(n int) {
	p.writes.Add(uint64(n))
	now := max(p.now().Sub(p.started), 1)
	before := time.Duration(p.wroteAt.Swap(int64(now)))
	lasts := idleAfter
	if n == 1 && (before == 0 || now-before >= idleAfter) {
		lasts = idleAfterOne
	}
	p.idleAt.Store(int64(now + lasts))
}

func (p *Pacer) isIdle(now time.Time) bool {
	return now.Sub(p.started) >= time.Duration(p.idleAt.Load())
}

// Load returns the current load.
func (p *Pacer) Load() Load {
	if p == nil || p.isIdle(p.now()) {
		return Idle
	}
	bytes := p.readLog().Bytes
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.traffic.isHeavy(p.writes.Load(), bytes, p.now()) {
		return Heavy
	}
	return Light
}

// traffic is the last sample of the clients' writes.
type traffic struct {
	at            time.Time
	writes, bytes uint64
	heavy         bool
}

func (t *traffic) isHeavy(writes, bytes uint64, now time.Time) bool {
	if elapsed := now.Sub(t.at); elapsed >= sampleEvery {
		exceeds := func(count uint64, rate float64) bool { return float64(count) > rate*elapsed.Seconds() }
		*t = traffic{now, writes, bytes, exceeds(writes-t.writes, heavyWrites) || exceeds(bytes-t.bytes, heavyBytes)}
	}
	return t.heavy
}

// syncs compares the log's writes during background work with those before it.
type syncs struct {
	at      time.Time // of the last sample
	last    Log
	usual   time.Duration // the mean duration of a write without background work; 0 if unknown
	stretch time.Duration
}

// observe is called after each step that uses the disk, and returns the stretch.
func (s *syncs) observe(log Log, now time.Time) time.Duration {
	elapsed := now.Sub(s.at)
	if elapsed < sampleEvery || log.Writes == s.last.Writes {
		return s.stretch
	}
	mean := (log.Took - s.last.Took) / time.Duration(log.Writes-s.last.Writes)
	s.at, s.last = now, log
	switch {
	case elapsed > 2*maxRest: // no job was running
		s.usual, s.stretch = mean, minDiskStretch
	case mean > 2*s.usual+slowMargin:
		s.stretch = min(2*s.stretch, maxDiskStretch)
	default:
		s.usual, s.stretch = min(s.usual, mean), max(s.stretch-1, minDiskStretch)
	}
	return s.stretch
}
