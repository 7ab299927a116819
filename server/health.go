package server

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/backup/archiver"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster/membership"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/partitions"
	"github.com/millrace-io/millrace/server/partitions/disk"
)

// stalledAfter is the age of a disk operation from which the disk counts as stalled.
const stalledAfter = 2 * time.Second

// health determines whether clients can write on this node, and what will soon prevent that. It uses local knowledge only, and sends
// no messages.
type health struct {
	life       *lifecycle
	live       *config.Live
	disk       *disk.Disk
	memory     *memoryUse
	partitions *partitions.Set
	membership *membership.Membership // nil on a standalone node
	latest     *latestStats
	role       *standby.Role
	standby    *standby.Standby
	archiver   *archiver.Archiver
	front      *resp.Server
	note       func(text string, bad bool) // adds an event to the history
	logger     *slog.Logger

	pulse  pulse
	log    writesLog
	space  alarm       // low disk space
	packs  growth      // growth of the files with cold entries; used only by health.run
	scarce memoryAlarm // memory use close to maxmemory
}

// writes returns whether clients can write on this node, and if not, why.
func (h *health) writes() overview.Writes { return h.writesAfter(h.pulse.silent()) }

// writesAfter is like writes, given the time for which a PING has gone unanswered.
func (h *health) writesAfter(silent time.Duration) overview.Writes {
	f := overview.Facts{Starts: !h.life.serves(), Stops: h.life.stops()}
	if h.membership != nil && syncx.Closed(h.membership.Cluster.Leaving()) {
		f.Stops, f.Leaves = true, true
	}
	if f.Starts || f.Stops {
		h.startFacts(&f)
		return overview.WritesOf(&f)
	}
	f.Silent = silent
	f.DiskFull, f.DiskStill = h.disk.Space().Full, h.disk.StalledFor()
	f.DiskLow = h.disk.Low()
	f.LittleData = f.DiskLow && h.partitions.TooLittleToDelete()
	f.ToFree = h.partitions.SpaceToFree()
	f.Standalone = h.membership == nil
	f.Running = h.partitions.Stats.Running()
	r := h.role.Get()
	f.Standby, f.ReplacedBy = r.Role == meta.Follows || r.Role == meta.Demotes || h.partitions.Follows(), r.By
	f.StandbyLag, f.StandbyCatchesUp = h.standby.Lag()
	f.ArchiveLate = errors.Is(h.role.Refusal(), standby.ErrBehind)
	if f.ArchiveLate {
		f.ArchiveCause = h.archiver.Stats().Cause
	}
	f.NoMemory = h.memory.Refuses()
	if until, paused := h.front.Paused(); paused {
		f.Paused = until.Format(time.TimeOnly)
	}
	if h.membership != nil {
		h.membership.Observer.AddFacts(&f)
		f.InTransit = h.partitions.ClusterRouter.InTransit()
	}
	for _, pt := range h.partitions.Serving() {
		o := pt.Obstacles()
		f.CatchesUp = f.CatchesUp || o.CatchesUp
		f.FewDisks = f.FewDisks || o.NoSpace || pt.QuorumLowOnDisk()
		f.Oldest = max(f.Oldest, o.Oldest)
	}
	return overview.WritesOf(&f)
}

// waitsFor returns why the node does not serve clients yet. It includes no address or path, because any client can read it.
func (h *health) waitsFor() string {
	if h.membership != nil {
		if reached, members, is := h.membership.Cluster.Links.Minority(); is {
			return fmt.Sprintf("this node is waiting for a quorum: %d of %d nodes are reachable", reached, members)
		}
	}
	if text := h.standby.WaitsFor(); text != "" {
		return text
	}
	return fmt.Sprintf("Millrace is starting: %d%% of the data is loaded", h.partitions.Stats.ReadPercent())
}

// startFacts adds the startup progress to f.
func (h *health) startFacts(f *overview.Facts) {
	if h.membership != nil {
		if reached, members, is := h.membership.Cluster.Links.Minority(); is {
			f.Reached, f.Members = reached, members
		}
	}
	f.Read = h.partitions.Stats.ReadPercent()
}
