package collector

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/release"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster/membership"
	"github.com/millrace-io/millrace/server/observe/diagnostics"
	"github.com/millrace-io/millrace/server/observe/overview"
)

const (
	// overviewFor is how long a report is cached. Open console pages poll every two seconds, and can share one scan of the streams.
	overviewFor = time.Second
	// overviewStreams is how many streams a report shows.
	overviewStreams = 100
)

// overviews caches the reports of MILLRACE OVERVIEW.
type overviews struct {
	// mu is held while a report is built, so that concurrent clients share it.
	mu   syncx.Mutex
	last *overview.Report
	made time.Time
	of   uint64 // the topology epoch just before o.last was built

	walk walk // accessed only by the reads of latestStats.walk
}

// Overview returns the reply of MILLRACE OVERVIEW.
func (c *Collector) Overview(reader *commands.User) ([]byte, error) {
	r := c.Report()
	r.History = c.latest.lastHour.Get(c.o.Recorder.LastHour, c.latest.overdue)
	r.Nodes = slices.Clone(r.Nodes)
	for i := range r.Nodes {
		r.Nodes[i].Events = diagnostics.VisibleTo(reader, c.o.Table, r.Nodes[i].Events)
		if r.Nodes[i].CrossSlot.Keys != "" && !reader.MayCall(c.o.Table.Lookup([]byte("scan"))) {
			r.Nodes[i].CrossSlot.Keys = ""
			r.Evaluate()
		}
	}
	return json.Marshal(r)
}

// Report returns an overview report that is at most a second old, and was built after the last topology change. It is a shallow copy:
// the caller must not change its slices.
func (c *Collector) Report() overview.Report {
	o := &c.overviews
	o.mu.Lock()
	defer o.mu.Unlock()
	if epoch := c.topologyEpoch(); o.last == nil || time.Since(o.made) > overviewFor || epoch != o.of {
		o.last, o.made, o.of = c.makeOverview(), time.Now(), epoch
	}
	return *o.last
}

// Forget discards the cached report.
func (c *Collector) Forget() {
	c.overviews.mu.Lock()
	defer c.overviews.mu.Unlock()
	c.overviews.last = nil
}

func (c *Collector) topologyEpoch() uint64 {
	if c.o.Membership == nil {
		return 0
	}
	return c.o.Membership.Observer.Topology().Epoch
}

func (c *Collector) makeOverview() *overview.Report {
	r := new(c.latest.walk.Get(func() overview.Report { return c.overviews.walk.renew(c.Streams) }, c.latest.blocked))
	r.At, r.Leaders = time.Now(), []overview.Leader{}
	r.Standalone, r.Open = c.o.Membership == nil, c.o.Users.Initial() != nil
	if c.o.Membership == nil {
		self := c.OwnOverview()
		r.Nodes = []overview.Node{self}
		r.SetFaults(c.Faults())
		for i := range c.o.Partitions.All() {
			r.Leaders = append(r.Leaders, overview.Leader{Partition: i, Node: self.ID, Behind: map[string]uint64{}})
		}
	} else {
		c.o.Membership.Observer.Describe(r, membership.OverviewWithin)
	}
	r.Unsharded = c.o.Partitions.Modes.Sharding().Unsharded()
	r.Evaluate()
	return r
}

// OwnOverview is what the node reports about itself.
func (c *Collector) OwnOverview() overview.Node {
	f := c.Stats(stats.OfMemory | stats.OfLog | stats.OfBackups | stats.OfArchive | stats.OfPacks | stats.OfPartitions | stats.OfClients)
	o := overview.Node{
		State: "up", Known: true, Since: c.o.Started, Version: release.Version, CertEnds: c.o.Certs.Expires(),
		DiskStatus: f.Log.DiskStatus, Synced: f.Log.SyncTook.Quantile(0.99), SaveFailed: c.o.Partitions.Snapshotter.Stats().Failed,
		Memory: f.Memory.Used, MaxMemory: f.Memory.Limit, MemoryLow: f.Memory.Scarce,
		Differing: f.Total().Differing, Unsaved: f.Total().Unsaved, Clients: f.Clients.Connected,
		Backups: f.Backups.BackupStatus, Archive: f.Archive.ArchiveStatus, ColdEntries: f.Packs.ColdEntries, Clocks: f.Clocks,
	}
	o.UnsafeToStop = c.o.Partitions.Snapshotter.UnsafeToStop()
	o.SnapshotsLost, o.SnapshotsUnreplaced = c.o.Partitions.Snapshotter.LostSnapshots()
	_, o.Level = c.o.Partitions.Levels()
	if f.Running >= overview.LongCommand {
		o.Running = f.Running.Seconds()
	}
	o.Writes = c.Health.WritesAfter(0) // ignore unanswered PINGs: a node that hangs could not report that anyway
	if o.Writes.Refused() {
		o.RefusedSince = c.Health.log.since()
	}
	o.ID, o.Addr, o.Self, o.Events = c.o.ID, c.o.Addr(), true, c.o.Diagnostics.Lines()
	o.Overruled = c.latest.overruled.Get(c.overruled, c.latest.overdue)
	o.HTTP, o.DiskFull = c.o.HTTPAddr(), c.o.Recorder.DiskFull()
	o.CrossSlot = c.o.Diagnostics.CrossSlot.Recent()
	if m := c.OwnImport(); m != nil {
		o.Import = m.Brief()
	}
	return o
}

// overruled returns the settings whose persisted value overrides this node's own configuration, for the overview.
func (c *Collector) overruled() (list []overview.Overruled) {
	for _, s := range c.o.Live.Overruled() {
		list = append(list, overview.Overruled{Setting: s.Setting, Value: s.Value, InsteadOf: s.InsteadOf.Value, From: s.InsteadOf.From})
	}
	return list
}

// OwnImport returns the import that reports to this node, or nil.
func (c *Collector) OwnImport() *overview.Import {
	m := c.o.Diagnostics.Import.Get(time.Now())
	if m != nil {
		m.Node = c.o.ID
	}
	return m
}
