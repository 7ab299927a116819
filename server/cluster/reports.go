package cluster

import (
	"cmp"
	"context"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/fitness"
)

const (
	// reportTick is the interval of assessments. It grows by that much for every nodesPerTick nodes.
	reportTick   = 250 * time.Millisecond
	nodesPerTick = 16
	// A node calls each other node once in a round, and at each tick while it has news.
	ticksPerRound = 4
	// reportTicks is for how many ticks a report is valid.
	reportTicks   = 12
	maxProbePause = 3 * time.Second
	// Some networks drop only large packets. To detect that, a call is padded beyond the size of a jumbo
	// frame unless a padded one has succeeded within padEvery.
	padEvery = 10 * time.Second
	padBytes = 9000
)

// Disk is the node's log. log.Log implements it.
type Disk interface {
	// Latency returns the number and the total duration of all writes, and the age of an unfinished one.
	Latency() (writes int64, total, pending time.Duration)
	// Probe makes one write.
	Probe()
}

// reports measures this node's disk and links, and exchanges the results with the other nodes.
type reports struct {
	c       *Cluster
	changed syncx.Signal // a peer has reported that a link is up or down
	running sync.WaitGroup
	probing atomic.Bool

	mu     sync.Mutex // guards the fields below
	peers  map[uint64]*peerReport
	due    time.Time // of the next tick
	delays fitness.Delays
	sent   fitness.Report // at the last tick
	disk   fitness.Samples
	writes int64 // Disk.Latency at the last sample
	total  time.Duration
	seen   int64     // the number of writes at the last tick
	wrote  time.Time // when that number last changed
	full   bool
}

// peerReport is the latest report of another node, and the round trips to it.
type peerReport struct {
	fitness.Report
	received   time.Time
	roundTrips fitness.Samples
	called     time.Time // when the unanswered call began; zero if there is none
	padded     time.Time // when a padded call last succeeded; owned by the call in progress
}

func (r *reports) intervalLocked() time.Duration {
	return reportTick * time.Duration(1+len(r.peers)/nodesPerTick)
}

func (r *reports) nextTick() <-chan time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, interval := time.Now(), r.intervalLocked()
	r.due = now.Add(interval - syncx.SinceTick(now, interval))
	return time.After(r.due.Sub(now))
}

// probeDisk starts a write unless the log has just made one. The slower the disk, the rarer the probes.
func (r *reports) probeDisk() {
	r.mu.Lock()
	defer r.mu.Unlock()
	const dutyCycle = 4
	idle := r.sent.Disk.Pending == 0 && time.Since(r.wrote) >= min(reportTick+dutyCycle*r.sent.Disk.Latest, maxProbePause)
	if idle && r.probing.CompareAndSwap(false, true) {
		r.wrote = time.Now()
		r.running.Go(func() {
			defer r.probing.Store(false)
			r.c.o.Disk.Probe()
		})
	}
}

// tick takes the measurements that are due, and sends the report.
func (r *reports) tick(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	tick := syncx.Ticks(r.due, r.intervalLocked())
	r.delays.Add(now.Sub(r.due))
	if tick%ticksPerRound == 0 {
		r.sampleDiskLocked()
	}
	if writes, _, _ := r.c.o.Disk.Latency(); writes != r.seen {
		r.seen, r.wrote = writes, now
	}
	own := r.ownLocked(now)
	urgent := hasNews(own) || hasNews(r.sent) || !sameLinks(own, r.sent) || own.Disk.Low != r.sent.Disk.Low ||
		own.Disk.CopySpace != r.sent.Disk.CopySpace
	r.sent = own
	for node, link := range own.Links {
		turn := tick
		if node < r.c.o.Node {
			turn += ticksPerRound / 2 // the two ends alternate
		}
		if p := r.peers[node]; link.Out && p.called.IsZero() && (urgent || turn%ticksPerRound == 0 || link.Sustained == 0) {
			p.called = now
			r.running.Go(func() { r.call(ctx, node, p, own) })
		}
	}
}

// needsReference reports whether a disk is suspect, so that idle nodes must measure theirs.
func needsReference(a fitness.Assessment) bool {
	for _, n := range a.Nodes {
		if n.Disk == fitness.Slow || n.Pending > reportTick {
			return true
		}
	}
	return false
}

func (r *reports) sampleDiskLocked() {
	if writes, total, _ := r.c.o.Disk.Latency(); writes > r.writes {
		r.disk.Add((total - r.total) / time.Duration(writes-r.writes))
		r.writes, r.total = writes, total
	}
	r.full = r.c.o.CheckSpace(0) != nil
}

// hasNews reports whether a write or a call is overdue by more than the delay of the process explains.
func hasNews(own fitness.Report) bool {
	for _, l := range own.Links {
		if own.IsOverdue(max(l.Pending, l.Latest), reportTick+l.Sustained) {
			return true
		}
	}
	return own.IsOverdue(own.Disk.Pending, reportTick)
}

func sameLinks(a, b fitness.Report) bool {
	return maps.EqualFunc(a.Links, b.Links, func(a, b fitness.LinkReport) bool { return a.Out == b.Out && a.In == b.In })
}

// ownLocked returns this node's report, and updates the set of peers.
func (r *reports) ownLocked(now time.Time) fitness.Report {
	writes, total, pending := r.c.o.Disk.Latency()
	usual, longest := r.delays.Summary()
	own := fitness.Report{
		Boot: r.c.o.Boot, UsualDelay: usual, Delay: max(longest, now.Sub(cmp.Or(r.due, now))),
		Disk: fitness.DiskReport{Timing: r.disk.Timing(pending), Full: r.full}, Links: map[uint64]fitness.LinkReport{},
	}
	if r.c.o.FileStall != nil {
		own.Disk.Read = r.c.o.FileStall().Read
	}
	own.Disk.Low = r.c.o.LowOnDisk != nil && r.c.o.LowOnDisk()
	if own.Disk.Low {
		own.Disk.CopySpace = r.c.o.CopySpace()
	}
	if writes > r.writes { // a long write must not vanish from the report until the next sample
		own.Disk.Latest = max(own.Disk.Latest, (total-r.total)/time.Duration(writes-r.writes))
	}
	links := r.c.mesh.Links()
	maps.DeleteFunc(r.peers, func(node uint64, _ *peerReport) bool {
		_, isPeer := links[node]
		return !isPeer
	})
	for node, state := range links {
		if r.peers[node] == nil {
			r.peers[node] = new(peerReport)
		}
		p, link := r.peers[node], fitness.LinkReport{Out: state.Out, In: state.In}
		if state.Out {
			link.Timing = p.roundTrips.Timing(now.Sub(cmp.Or(p.called, now)))
		} else {
			p.roundTrips = fitness.Samples{}
		}
		own.Links[node] = link
	}
	return own
}

func (r *reports) call(ctx context.Context, node uint64, p *peerReport, own fitness.Report) {
	if time.Since(p.padded) >= padEvery {
		own.Padding = strings.Repeat(" ", padBytes)
	}
	theirs, err := exchangeReports.Call(ctx, r.c.RPC, node, own)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		p.roundTrips.Add(time.Since(p.called))
		r.receiveLocked(p, theirs)
		if own.Padding != "" {
			p.padded = time.Now()
		}
	}
	p.called = time.Time{}
}

func (r *reports) answer(_ context.Context, from mesh.Identity, theirs fitness.Report) (fitness.Report, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	own := r.ownLocked(time.Now())
	if p := r.peers[from.Node]; p != nil {
		r.receiveLocked(p, theirs)
	}
	return own, nil
}

func (r *reports) receiveLocked(p *peerReport, theirs fitness.Report) {
	if !sameLinks(p.Report, theirs) || theirs.IsOverdue(theirs.Disk.Pending, reportTick) {
		r.changed.Notify()
	}
	p.Report, p.received = theirs, time.Now()
}

// input returns what this node knows now.
func (r *reports) input() fitness.Input {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, self := time.Now(), r.c.o.Node
	own := r.ownLocked(now)
	in := fitness.Input{
		Now: now, ElectionTimeout: cmp.Or(r.c.o.ElectionTimeout, replication.DefaultElectionTimeout),
		Self: self, Nodes: []uint64{self}, Reports: map[uint64]fitness.Report{self: own},
	}
	for node, link := range own.Links {
		in.Nodes = append(in.Nodes, node)
		switch p := r.peers[node]; {
		case !link.Out && !link.In:
		case now.Sub(p.received) < reportTicks*r.intervalLocked():
			in.Reports[node] = p.Report
		default:
			in.Reports[node] = fitness.Report{}
		}
	}
	return in
}
