package tiered

import (
	"runtime"
	"time"

	"github.com/millrace-io/millrace/internal/machine"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/streams"
)

const (
	// CPU is spare while the process uses less than busyShare of its cores, measured over at least loadInterval.
	busyShare    = 0.3
	loadInterval = 200 * time.Millisecond
	// behindLasts spans several files, between which the writer seems to have caught up.
	behindLasts = time.Second
)

// AtLevel lets the store use the formats of a feature level from now on.
func (s *Store) AtLevel(level uint32) {
	if level >= feature.AlignedFrames {
		s.aligned.Store(true)
	}
}

// content returns a pack for the files.
func (s *Store) content(k packs.Key, size int64, ids, entries []byte) packs.Pack {
	p := packs.Pack{Key: k, Size: size, IDs: ids, Entries: entries, Framed: streams.IsShared(ids)}
	if p.Framed && s.aligned.Load() {
		p.Blocks = streams.BlockSizes(ids, len(entries))
	}
	return p
}

// compression returns the best algorithm for the next pack of the queue that does not slow clients down.
func (s *Store) compression() packs.Compression {
	switch {
	case Pace(s.queue.pace.Load()) == Plain:
		return packs.Uncompressed
	case s.cpu.busy() || s.Overfull() || s.wasBehind():
		return packs.S2
	}
	return packs.Zstd
}

// wasBehind reports whether unwritten packs have recently kept memory above its budget. The process may
// then use few cores only because other programs have the rest.
func (s *Store) wasBehind() bool { return time.Since(time.Unix(0, s.behindAt.Load())) < behindLasts }

// cpuLoad measures the recent CPU usage of the process.
type cpuLoad struct {
	since time.Time
	used  time.Duration // the CPU time then
	cores float64       // in use during the interval before
}

func (l *cpuLoad) busy() bool {
	if elapsed := time.Since(l.since); elapsed >= loadInterval {
		user, system := machine.CPUTime()
		*l = cpuLoad{since: time.Now(), used: user + system, cores: (user + system - l.used).Seconds() / elapsed.Seconds()}
	}
	return l.cores > busyShare*float64(runtime.GOMAXPROCS(0))
}
