package server

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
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

// overviews builds and caches the reports of MILLRACE OVERVIEW.
type overviews struct {
	make     func() *overview.Report
	lastHour func() overview.History
	epoch    func() uint64 // returns the epoch of the cluster's topology

	// mu is held while a report is built, so that concurrent clients share it.
	mu   syncx.Mutex
	last *overview.Report
	made time.Time
	of   uint64 // the topology epoch just before o.last was built

	walk walk // accessed only by the reads of latestStats.walk
}

// Overview implements commands.Operator.
func (no node) Overview(reader *commands.User) ([]byte, error) {
	r := no.n.overviews.withHistory()
	r.Nodes = slices.Clone(r.Nodes)
	for i := range r.Nodes {
		r.Nodes[i].Events = diagnostics.VisibleTo(reader, no.n.outside.Table, r.Nodes[i].Events)
		if r.Nodes[i].CrossSlot.Keys != "" && !reader.MayCall(no.n.outside.Table.Lookup([]byte("scan"))) {
			r.Nodes[i].CrossSlot.Keys = ""
			r.Evaluate()
		}
	}
	return json.Marshal(r)
}

// withHistory returns the newest report, with the history of the last hour.
func (o *overviews) withHistory() overview.Report {
	r := o.newest()
	r.History = o.lastHour()
	return r
}

// newest returns an overview report that is at most a second old, and was built after the last topology change. It is a shallow copy:
// the caller must not change its slices.
func (o *overviews) newest() overview.Report {
	o.mu.Lock()
	defer o.mu.Unlock()
	if epoch := o.epoch(); o.last == nil || time.Since(o.made) > overviewFor || epoch != o.of {
		o.last, o.made, o.of = o.make(), time.Now(), epoch
	}
	return *o.last
}

// forget discards the cached report.
func (o *overviews) forget() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.last = nil
}

func (n *Node) topologyEpoch() uint64 {
	if n.membership == nil {
		return 0
	}
	return n.membership.Observer.Topology().Epoch
}

func (n *Node) makeOverview() *overview.Report {
	w := n.latest.walk.Get(func() walk {
		n.overviews.walk.renew(node{n}, time.Now())
		return n.overviews.walk
	}, n.latest.blocked)
	r := &overview.Report{At: time.Now(), Standalone: n.membership == nil, Open: n.users.Initial() != nil, Leaders: []overview.Leader{}}
	if n.membership == nil {
		self := n.ownOverview()
		r.Nodes = []overview.Node{self}
		r.SetFaults(n.standaloneFaults())
		for i := range n.partitions.All() {
			r.Leaders = append(r.Leaders, overview.Leader{Partition: i, Node: self.ID, Behind: map[string]uint64{}})
		}
	} else {
		n.membership.Observer.Describe(r, membership.OverviewWithin)
	}
	r.Streams, r.InAll, r.DeadLetters = w.streams.Streams, w.streams.InAll, w.deadLetters
	r.GroupWarnings = w.groups
	r.FutureStreams = w.future
	r.Unsharded = n.partitions.Modes.Sharding().Unsharded()
	r.Evaluate()
	return r
}

// ownOverview is what the node reports about itself.
func (n *Node) ownOverview() overview.Node {
	f := n.collectStats(stats.OfServer | stats.OfMemory | stats.OfLog | stats.OfSnapshots | stats.OfBackups | stats.OfArchive | stats.OfPacks | stats.OfPartitions | stats.OfClients)
	o := overview.NodeOf(f)
	o.Clocks = overview.ClocksOf(f)
	o.Writes = n.health.writesAfter(0) // ignore unanswered PINGs: a node that hangs could not report that anyway
	if o.Writes.Refused() {
		o.RefusedSince = n.health.log.since()
	}
	o.ID, o.Addr, o.Self, o.Events = commands.NodeID(n.start.origin.Node).String(), n.addrs.first(), true, n.diagnostics.Lines()
	o.Overruled = n.latest.overruled.Get(n.overruled, n.latest.overdue)
	o.HTTP, o.DiskFull = n.http.addr(), n.recorder.DiskFull()
	o.CrossSlot = n.diagnostics.CrossSlot.Recent()
	if m := n.ownImport(); m != nil {
		o.Import = m.Brief()
	}
	return o
}
