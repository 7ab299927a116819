package collector

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/partitions/disk"
)

const (
	// alarmEvery is how often the node checks free disk space and memory.
	alarmEvery = time.Second
	// enoughFor is how long a resource must be sufficient before its alarm clears. This hysteresis keeps a flapping alarm from
	// flooding the log.
	enoughFor = 5 * time.Minute
)

// alarm is raised when less of a resource is left than the node will soon need. It drives the log message, the metric and the alert.
type alarm struct {
	raised atomic.Bool
	last   time.Time // when the resource was last insufficient
}

// is reports whether the alarm is raised.
func (a *alarm) is() bool { return a.raised.Load() }

// update records a measurement, and reports whether the alarm was raised or cleared.
func (a *alarm) update(left, needed int64, now time.Time) (changed bool) {
	if left < needed {
		a.last = now
		return !a.raised.Swap(true)
	}
	return now.Sub(a.last) >= enoughFor && a.raised.Swap(false)
}

// memoryAlarm is raised when less than a tenth of maxmemory is left.
type memoryAlarm struct {
	alarm
	limit int64 // at the last measurement
}

// measure is like update. A shortage under another limit does not delay the clearing.
func (a *memoryAlarm) measure(used, limit int64, now time.Time) (changed bool) {
	if limit != a.limit {
		a.limit, a.last = limit, time.Time{}
	}
	if limit == 0 {
		return a.update(0, 0, now)
	}
	return a.update(limit-used, limit/10, now)
}

// growth holds one size sample for each minute of the last hour.
type growth struct {
	sizes []int64
	last  time.Time
}

// grown records the current size, and returns the growth during the last hour.
func (g *growth) grown(size int64, now time.Time) int64 {
	if now.Sub(g.last) >= time.Minute {
		g.sizes, g.last = append(g.sizes[max(len(g.sizes)-59, 0):], size), now
	}
	return max(size-g.sizes[0], 0)
}

// Run updates the disk and memory alarms, and logs changes in write availability, until ctx ends.
func (h *Health) Run(ctx context.Context) {
	check := func() {
		h.log.check(h, time.Now())
		h.checkDisk(time.Now())
		h.checkMemory(time.Now())
		h.latest.readDatabases() // so that INFO has recent key counts during a long command
	}
	check()
	syncx.Every(ctx, alarmEvery, check)
}

// checkDisk raises the disk alarm if there may be too little space for the next snapshot, and for the log's growth until then. The log
// is retained from the second newest snapshot, so it grows to twice the distance between two snapshots. The alarm is also raised if
// cold entries, at the last hour's growth rate, would use up that space within a day. The check is skipped while a snapshot is being
// written, because the snapshot is using the space reserved for it.
func (h *Health) checkDisk(now time.Time) {
	space := h.o.Disk.Space()
	free := space.Free
	if free < 0 || h.o.Disk.StalledFor() >= disk.StatusWithin || h.o.Partitions.Snapshotter.Stats().Running {
		return
	}
	size := h.o.Partitions.Dataset()
	needed := 2*max(space.MinSnapshotInterval(h.o.Live.Config()), size/2) + size - h.o.Disk.Log.Stats().LogBytes
	needed = max(needed, h.o.Partitions.Reserved()+h.o.Disk.LogMargin(space))
	needed = max(needed, h.o.Partitions.Packer.Needs()) + 24*h.packs.grown(h.latest.readPacks().Files, now)
	if !h.space.update(free, needed, now) {
		return
	}
	if h.space.is() {
		h.o.Logger.Warn("disk is nearly full: free some space, or writes will be rejected",
			"code", "disk-nearly-full", "path", h.o.Disk.DataDir.Dir(), "free", free, "needed", needed)
	} else {
		h.o.Logger.Info("disk is no longer nearly full", "path", h.o.Disk.DataDir.Dir(), "free", free)
	}
}

// checkMemory updates the memory alarm.
func (h *Health) checkMemory(now time.Time) {
	limit, used := h.o.Memory.Max(), h.o.Memory.Used()
	if !h.scarce.measure(used, limit, now) {
		return
	}
	if h.scarce.is() {
		h.o.Logger.Warn("memory use is close to maxmemory: trim streams or raise maxmemory, or commands will be rejected",
			"code", "node-memory-nearly-full", "used", used, "maxmemory", limit)
	} else {
		h.o.Logger.Info("memory use is no longer close to maxmemory", "used", used, "maxmemory", limit)
	}
}
