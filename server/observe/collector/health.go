package collector

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/partitions"
)

// StalledAfter is the age of a disk operation from which the disk counts as stalled.
const StalledAfter = 2 * time.Second

// Health determines whether clients can write on this node, and what will soon prevent that. It uses local knowledge only, and sends
// no messages.
type Health struct {
	o      *Options
	latest *latestStats

	log    writesLog
	space  alarm       // low disk space
	packs  growth      // growth of the files with cold entries; used only by Run
	scarce memoryAlarm // memory use close to maxmemory
}

// Writes returns whether clients can write on this node, and if not, why.
func (h *Health) Writes() overview.Writes { return h.WritesAfter(h.o.Silent()) }

// WritesAfter is like Writes, given the time for which a PING has gone unanswered.
func (h *Health) WritesAfter(silent time.Duration) overview.Writes {
	f := overview.Facts{Starts: !h.o.Serves(), Stops: h.o.Stops(), Halted: h.halted()}
	if h.o.Membership != nil && syncx.Closed(h.o.Membership.Cluster.Leaving()) {
		f.Stops, f.Leaves = true, true
	}
	if f.Starts || f.Stops {
		h.startFacts(&f)
		return overview.WritesOf(&f)
	}
	f.Silent = silent
	f.DiskFull, f.DiskStill = h.o.Disk.Space().Full, h.o.Disk.StalledFor()
	f.DiskLow = h.o.Disk.Low()
	f.LittleData = f.DiskLow && h.o.Partitions.TooLittleToDelete()
	f.ToFree = h.o.Partitions.SpaceToFree()
	f.Standalone = h.o.Membership == nil
	f.Running = h.o.Partitions.Stats.Running()
	r := h.o.Role.Get()
	f.Standby, f.ReplacedBy = r.Role == meta.Follows || r.Role == meta.Demotes || h.o.Partitions.Follows(), r.By
	f.StandbyLag, f.StandbyCatchesUp = h.o.Standby.Lag()
	f.ArchiveLate = errors.Is(h.o.Role.Refusal(), standby.ErrBehind)
	if f.ArchiveLate {
		f.ArchiveCause = h.o.Archiver.Stats().Cause
	}
	f.NoMemory = h.o.Memory.Refuses()
	if until, paused := h.o.Front.Paused(); paused {
		f.Paused = until.Format(time.TimeOnly)
	}
	if h.o.Membership != nil {
		h.o.Membership.Observer.AddFacts(&f)
		f.InTransit = h.o.Partitions.ClusterRouter.InTransit()
		f.Rerouting = h.o.Partitions.ClusterRouter.Rerouting()
	}
	for _, pt := range h.o.Partitions.Serving() {
		o := pt.Obstacles()
		f.CatchesUp = f.CatchesUp || o.CatchesUp
		if o.NoSpace || pt.QuorumLowOnDisk() {
			f.FewDisks = append(f.FewDisks, int(pt.ID))
		}
		f.Oldest = max(f.Oldest, o.Oldest)
	}
	for _, client := range h.o.Partitions.Forwarder.Clients() {
		f.Oldest = max(f.Oldest, client.OldestWrite())
	}
	return overview.WritesOf(&f)
}

// WaitsFor returns why the node does not serve clients yet. It includes no address or path, because any client can read it.
func (h *Health) WaitsFor() string {
	if h.halted() {
		return "the log needs damaged cold entries: run millrace health"
	}
	if h.o.Membership != nil {
		if n := h.o.Membership.Cluster.AwaitedFounders(); n > 0 {
			return fmt.Sprintf("the new cluster is waiting for its %d nodes to join", n)
		}
		if reached, members, is := h.o.Membership.Cluster.Links.Minority(); is {
			return fmt.Sprintf("this node is waiting for a quorum: %d of %d nodes are reachable", reached, members)
		}
		if h.o.Membership.Cluster.Versions.IsRaisingToFloor() {
			return fmt.Sprintf("this node is raising the cluster to feature level %d, which needs a quorum and free disk space", feature.Floor)
		}
	}
	if text := h.o.Standby.WaitsFor(); text != "" {
		return text
	}
	return fmt.Sprintf("Millrace is starting: %d%% of the data is loaded", h.o.Partitions.Stats.ReadPercent())
}

// startFacts adds the startup progress to f.
func (h *Health) startFacts(f *overview.Facts) {
	if h.o.Membership != nil {
		if reached, members, is := h.o.Membership.Cluster.Links.Minority(); is {
			f.Reached, f.Members = reached, members
		}
		f.Founders = h.o.Membership.Cluster.AwaitedFounders()
	}
	f.Read = h.o.Partitions.Stats.ReadPercent()
	f.Damaged = !h.o.Disk.Packs.Whole()
}

// halted reports whether a replica waits for cold entries that the last repair has found nowhere.
func (h *Health) halted() bool {
	return h.o.Disk.Packs.Unrepairable() && slices.ContainsFunc(h.o.Partitions.All(), (*partitions.Partition).AwaitsFiles)
}
