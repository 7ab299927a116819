package archiver

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/partitions"
	"github.com/millrace-io/millrace/server/partitions/disk"
)

const (
	sampleEvery = time.Second
	// startWithin is how long startup waits for the archive. A node that cannot reach it starts anyway.
	startWithin = 5 * time.Second
)

// Cluster is the cluster that the node belongs to. membership.Observer documents the methods.
type Cluster interface {
	State() *meta.State
	UpNodes() []uint64
	ReplicaNodes(id replication.PartitionID) []uint64
	Leaders() map[uint64][]replication.PartitionID
	Turn() (turn, of int)
	WouldMissCut() bool
}

// Options holds the dependencies of an Archiver.
type Options struct {
	Live       *config.Live
	Disk       *disk.Disk
	Partitions *partitions.Set
	Cluster    Cluster    // nil on a standalone node
	RPC        *rpc.Peers // nil on a standalone node
	Role       *standby.Role
	Node       uint64
	Program    string // the version of this binary
	// Configured reports whether backup-log may be on, even before Live has the saved settings.
	Configured func() bool
	// Open opens the archive with an ID at the configured location.
	Open func(c *config.Config, id string) (*archive.Archive, error)
	// BackUp requests a base backup for the archive. Note adds an event to the node's event history.
	BackUp       func()
	Note         func(text string, bad bool)
	CompareEvery time.Duration // the interval of state digests, which standbys compare with their own; 0 means once a day
	Logger       *slog.Logger
}

// Archiver writes the archive, or tracks the progress of the node that does. It is safe for concurrent use.
type Archiver struct {
	o         Options
	began     atomic.Bool             // Run has evaluated the settings at least once
	job       atomic.Pointer[job]     // nil while the log is not being archived
	hurry     syncx.Signal            // signaled when a caller needs the next archive file written at once
	idle      atomic.Pointer[trouble] // why archiving could not start although backup-log is set
	auditSoon atomic.Bool             // audit the archive at once, because a backup or a gap was written since the last audit
	// files and bytes count what this process has written.
	files, bytes atomic.Uint64
}

// trouble is an error that prevents archiving.
type trouble struct {
	Text  string
	Since time.Time
}

// job archives the cluster's log to one location, as one chain (a sequence of numbered files).
type job struct {
	*Archiver
	*archive.Archive
	takeovers uint64
	end       context.CancelFunc
	running   sync.WaitGroup
	sampled   syncx.Signal
	checked   chan struct{} // closed after the first attempt to read the last file of the archived log
	stalled   outage        // tracks failures to sample the log positions; accessed only by Run's goroutine
	cuts      cuts
	writer    // accessed only by the goroutine that runs keepWriting

	mu         sync.Mutex  // guards the fields below
	last       *chain.Head // the header of the newest known file; immutable
	samples    []*sample   // the sampled log positions that are not archived yet, oldest first
	writes     bool        // this node is the one that writes the archive
	urgent     bool        // write the next file without delay
	current    time.Time   // when the archive last had all writes
	progressed time.Time   // when a writer last made progress
	// sampleErr and fileErr are the errors of the last attempts to take a sample and to write a file. remoteErr is the error reported
	// by the writer on another node.
	sampleErr, fileErr, remoteErr string
	oldest                        time.Time // the time of the oldest base backup from which the archived log can be replayed
	backedUp                      uint64    // the number of the archive file at which replay starts for the newest base backup
	audited                       bool      // this node has checked oldest and backedUp against the store
	inventory                     archive.Inventory
	loss                          stats.ArchiveLoss
	mayBegin                      bool // an empty location is accepted, because an operator changed backup-to while the cluster held its write lease
}

// New returns an Archiver that does nothing until Run.
func New(o Options) *Archiver {
	a := &Archiver{o: o, hurry: syncx.NewSignal()}
	if o.RPC != nil {
		getStatus.Handle(o.RPC, a.handleStatus)
		flush.Handle(o.RPC, a.handleFlush)
		getPositions.Handle(o.RPC, a.handlePositions)
		logCut.Handle(o.RPC, a.handleCut)
		resume.Handle(o.RPC, a.handleResume)
		getEntries.Handle(o.RPC, a.handleEntries)
	}
	return a
}

// Run archives the log whenever the settings and the role call for it, until ctx ends.
func (a *Archiver) Run(ctx context.Context) {
	defer a.endJob()
	tick := time.NewTicker(sampleEvery)
	defer tick.Stop()
	digests := digestTimer{every: a.o.CompareEvery}
	for urgent := false; ; {
		changed := a.o.Role.Next()
		if j := a.updateJob(ctx); j != nil {
			j.tick(ctx, urgent)
			digests.tick(a.o.Partitions)
		}
		urgent = false
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-changed:
		case <-a.hurry:
			urgent = true
		}
	}
}

// Flush makes the archiver sample the log positions and write the next archive file immediately. It does not block.
func (a *Archiver) Flush() { a.hurry.Notify() }

// updateJob starts or stops archiving to match the settings and the cluster's role (primary or standby). It returns the current job,
// or nil.
func (a *Archiver) updateJob(ctx context.Context) *job {
	defer a.began.Store(true)
	c, r, j := a.o.Live.Config(), a.o.Role.Get(), a.job.Load()
	wanted := a.wanted()
	if j != nil && wanted && j.Address == c.BackupTo && j.ID == r.Chain && j.takeovers == r.Takeovers {
		return j
	}
	moved := j != nil && j.ID == r.Chain && j.Address != c.BackupTo && a.o.Role.Refusal() == nil
	a.endJob()
	if !wanted {
		a.idle.Store(nil)
		return nil
	}
	at, err := a.o.Open(c, r.Chain)
	if err != nil {
		a.idle.CompareAndSwap(nil, &trouble{Since: time.Now()})
		a.idle.Store(&trouble{plain(err), a.idle.Load().Since})
		return nil
	}
	j = &job{Archiver: a, Archive: at, takeovers: r.Takeovers, sampled: syncx.NewSignal(), checked: make(chan struct{}), current: time.Now(), progressed: time.Now()}
	j.mayBegin = moved
	ctx, j.end = context.WithCancel(ctx)
	j.running.Go(func() { j.keepWriting(ctx) })
	j.running.Go(func() { j.keepAuditing(ctx) })
	a.job.Store(j)
	a.idle.Store(nil)
	return j
}

// wanted reports whether the log is to be archived by this cluster.
func (a *Archiver) wanted() bool {
	c, r := a.o.Live.Config(), a.o.Role.Get()
	return c.BackupLog && c.BackupTo != "" && r.Writes() && !a.o.Partitions.Follows()
}

func (a *Archiver) endJob() {
	if j := a.job.Swap(nil); j != nil {
		j.end()
		j.running.Wait()
	}
}

// AwaitStart blocks until a starting node knows whether a standby was promoted in place of its cluster, and, with backup-log-within,
// holds the lease to accept writes. It gives up after startWithin.
func (a *Archiver) AwaitStart(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	for a.wanted() && a.idle.Load() == nil {
		if j := a.job.Load(); j != nil && syncx.Closed(j.checked) && a.o.Role.Refusal() != standby.ErrBehind {
			return
		}
		if !syncx.Sleep(ctx, 10*time.Millisecond) {
			return
		}
	}
}

// Archived implements partitions.Options.Archived.
func (a *Archiver) Archived() (last *chain.Head, waits bool) {
	if j := a.job.Load(); j != nil {
		return j.head(), true
	}
	if !a.began.Load() { // a start on a full disk cannot wait for Run
		return nil, a.o.Disk.Log.SpaceErr() == nil || a.o.Configured()
	}
	return nil, a.wanted() && a.idle.Load() == nil
}

func (j *job) head() *chain.Head {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.last
}

// Stats returns the status of the archive.
func (a *Archiver) Stats() stats.Archive {
	r := a.o.Role.Get()
	f := stats.Archive{Files: a.files.Load(), Bytes: a.bytes.Load()}
	f.Role, f.Chain, f.Within = r.Role, r.Chain, a.o.Role.Limit().Seconds()
	f.On = a.o.Live.Config().BackupLog || !r.Writes()
	if !a.wanted() {
		return f
	}
	if idle := a.idle.Load(); idle != nil {
		f.Trouble, f.Behind = idle.Text, time.Since(idle.Since).Seconds()
	}
	if j := a.job.Load(); j != nil {
		j.mu.Lock()
		defer j.mu.Unlock()
		f.Behind, f.Trouble, f.BackTo = time.Since(j.current).Seconds(), j.troubleLocked(), j.oldest
		f.Cause, f.Loss, f.Lost = causeOf(f.Trouble), j.loss.At, j.loss.What
		if j.last != nil {
			f.File, f.Gap, f.Lacks = j.last.Number, j.last.Lost, j.backedUp < j.last.Since
		}
	}
	return f
}
