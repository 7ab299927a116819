package server

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// scarcityEvery is how often the node looks how much disk and memory are left.
	scarcityEvery = time.Second
	// enoughFor is how long there must have been enough for the alarm to end. So one that comes and goes makes a
	// few lines in the log, not thousands.
	enoughFor = 5 * time.Minute
)

// scarcity is an alarm: less is left of something than the node will soon need. The line in the log, the metric and the
// alert all follow it.
type scarcity struct {
	rings atomic.Bool
	last  time.Time // when less was left than needed
}

// is reports whether the alarm rings.
func (s *scarcity) is() bool { return s.rings.Load() }

// look reports whether the alarm has begun or ended.
func (s *scarcity) look(left, needed int64, now time.Time) (changed bool) {
	if left < needed {
		s.last = now
		return !s.rings.Swap(true)
	}
	return now.Sub(s.last) >= enoughFor && s.rings.Swap(false)
}

// growth has the size of something for each minute of the last hour.
type growth struct {
	sizes []int64
	last  time.Time
}

// grown notes the present size, and returns by how much it has grown in the last hour.
func (g *growth) grown(size int64, now time.Time) int64 {
	if now.Sub(g.last) >= time.Minute {
		g.sizes, g.last = append(g.sizes[max(len(g.sizes)-59, 0):], size), now
	}
	return max(size-g.sizes[0], 0)
}

// run looks after both alarms, and whether clients can write, until ctx ends.
func (h *health) run(ctx context.Context) {
	tick := time.NewTicker(scarcityEvery)
	defer tick.Stop()
	for {
		h.log.look(h, time.Now())
		h.lookAtDisk(time.Now())
		h.lookAtMemory(time.Now())
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// lookAtDisk has the alarm ring when the disk may lack room for the next snapshot, and for what the log grows until then.
// The log is kept from the second newest snapshot on, so it grows to twice what lies between two. While a snapshot is
// written it takes the room that was kept for it, which says nothing. It also rings when old entries of streams, growing as in
// the last hour, would within a day leave less room than they may.
func (h *health) lookAtDisk(now time.Time) {
	free, err := h.disk.Free()
	if err != nil || h.partitions.Saver.Figures().Running {
		return
	}
	size := h.partitions.Dataset()
	needed := 2*max(h.live.Config().SnapshotLogBytes, size/2) + size - h.disk.Log.Stats().LogBytes
	needed = max(needed, h.partitions.Packer.Needs()) + 24*h.packs.grown(h.partitions.Packer.Figures().Files, now)
	if !h.space.look(free, needed, now) {
		return
	}
	if h.space.is() {
		h.logger.Warn("the disk is nearly full: free space, or changes will be refused", "path", h.disk.Folder.Dir(), "free", free, "needed", needed)
	} else {
		h.logger.Info("the disk has room again", "path", h.disk.Folder.Dir(), "free", free)
	}
}

// lookAtMemory has the alarm ring when less than a tenth of maxmemory is left.
func (h *health) lookAtMemory(now time.Time) {
	limit, used := h.memory.Max(), h.memory.Used()
	left := limit - used
	if limit == 0 {
		left = 0 // and as much is needed
	}
	if !h.scarce.look(left, limit/10, now) {
		return
	}
	if h.scarce.is() {
		h.logger.Warn("maxmemory is nearly reached: trim streams or raise it, or commands will be refused", "used", used, "maxmemory", limit)
	} else {
		h.logger.Info("there is memory again", "used", used, "maxmemory", limit)
	}
}
