package standby

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/config"
)

const (
	// pollEvery is how often a standby polls for the next archive file, and pollSoon how often it polls during a role change.
	pollEvery = time.Second
	pollSoon  = 50 * time.Millisecond
	// pollSeldom is the retry delay after errors that usually need an operator or a new backup.
	pollSeldom = 10 * time.Second
)

// Options holds the dependencies of a Standby.
type Options struct {
	Live       *config.Live
	Log        Log
	Packs      Packs
	Partitions Replicas
	Cluster    Cluster    // nil on a standalone node
	RPC        *rpc.Peers // nil on a standalone node
	Role       *Role
	Archiver   Archiver
	Node       uint64
	Program    string // the release version of this binary
	Knows      uint32 // the highest supported log feature level
	// Open opens the archive with an ID at the configured location.
	Open   func(c *config.Config, id string) (*archive.Archive, error)
	Note   func(text string, bad bool) // adds an event to the node's history
	Fail   func(error)                 // stops the node
	Logger *slog.Logger
}

// Standby follows the archive while the node's cluster has the standby role. It is safe for concurrent use.
type Standby struct {
	o           Options
	tasks       chan func(context.Context) // functions to run on Run's goroutine
	ready       atomic.Bool                // the partitions have their data, and run in the mode that the cluster role requires
	published   atomic.Pointer[progress]
	caughtUp    atomic.Bool // the node has reached the end of the archive since it started, or restored a backup
	seeds       atomic.Uint64
	overwritten atomic.Pointer[error] // why the last promotion was undone, or nil

	// These fields are owned by Run's goroutine.
	takeovers uint64    // the cluster's promotion count when the partitions began to run Raft
	hadUpto   time.Time // the newest recovery point that clients saw before a backup was restored
	follower
}

// progress is how far the node has followed the archive.
type progress struct {
	Last     *chain.Head `json:"-"` // the header of the last archive file read
	Asked    time.Time   `json:"-"` // when the next file was last found not to exist; zero if never
	Moment   time.Time   `json:"-"`
	Trouble  string
	Seeds    bool // the node is restoring a backup
	Fit      bool // the node's state is complete enough for a promotion
	Takes    bool // the cluster is the primary, and the node accepts writes
	LacksKey bool // the node has no private key for backup-key
	File     uint64
	Applied  uint64 // the sum of the applied indexes
}

// New returns a Standby that does nothing until Run.
func New(o Options) *Standby {
	s := &Standby{o: o, tasks: make(chan func(context.Context))}
	s.published.Store(new(progress))
	if o.RPC != nil {
		getProgress.Handle(o.RPC, s.handleProgress)
	}
	return s
}

// Run follows the archive, and switches the partitions to match the role, until ctx ends. In a cluster, the meta state must be up to
// date.
func (s *Standby) Run(ctx context.Context) {
	s.takeovers = s.o.Role.Get().Takeovers
	for ctx.Err() == nil {
		changed := s.o.Role.Next()
		rest := s.runOnce(ctx)
		if rest == 0 {
			select {
			case task := <-s.tasks:
				task(ctx)
			default:
			}
			continue
		}
		timer := time.NewTimer(rest)
		select {
		case <-ctx.Done():
		case <-timer.C:
		case <-changed:
		case task := <-s.tasks:
			task(ctx)
		}
		timer.Stop()
	}
}

// runOnce performs the next step, and returns the delay before the following one.
func (s *Standby) runOnce(ctx context.Context) time.Duration {
	r := s.o.Role.Get()
	switch {
	case s.o.Partitions.Follows():
		rest, err := s.follow(ctx, r)
		s.publish(ctx, err)
		return rest
	case r.Role == meta.Follows || r.Takeovers != s.takeovers: // the node may have missed both a demotion and a promotion
		s.ready.Store(false)
		s.must(ctx, s.beginFollowing(ctx, r))
		return 0
	}
	s.ready.Store(true)
	return s.lead(r)
}

// must stops the node after an error that leaves its partitions partly switched. The next start resumes from what is on disk.
func (s *Standby) must(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		s.o.Fail(err)
		<-ctx.Done()
	}
}

// AwaitRole blocks until the partitions have loaded their data and, on a standby, follow the archive.
func (s *Standby) AwaitRole(ctx context.Context) error {
	return until(ctx, func() bool {
		return s.ready.Load() && (s.o.Partitions.Follows() || s.o.Role.Get().Role != meta.Follows)
	})
}

// until polls a condition until it holds.
func until(ctx context.Context, holds func() bool) error { return syncx.Until(ctx, pollSoon/5, holds) }

// WaitsFor returns why a starting standby has no data yet. It returns "" if the node has loaded its data, or is not a standby.
func (s *Standby) WaitsFor() string {
	switch {
	case !s.o.Partitions.Follows() || s.ready.Load():
		return ""
	case s.published.Load().Trouble != "":
		return "this standby cannot restore a backup: see its log for the cause"
	}
	return "this standby is restoring a backup"
}

// Describe adds the node's progress as a standby to f.
func (s *Standby) Describe(f *stats.Archive) {
	f.Seeds = s.seeds.Load()
	if !s.o.Partitions.Follows() {
		return
	}
	p, now := s.published.Load(), time.Now()
	f.Role, f.On, f.Trouble, f.File = meta.Follows, true, p.Trouble, p.File
	if p.Seeds {
		f.Trouble = "restoring a backup"
	}
	since := p.Moment
	if h := p.Last; h != nil {
		f.Gap, f.Demoted = h.Lost, h.Demoted
		if h.Idle() {
			since = h.Time
		}
		// Report no lag while the primary is idle: until the next archive file is overdue, a file without entries means that there are
		// no new writes.
		if p.Asked.After(since) && (h.Demoted || h.Idle() && p.Asked.Sub(h.Time) < quietAfter(h)) {
			since = p.Asked
		}
	}
	if !since.IsZero() {
		f.Behind = max(now.Sub(since), 0).Seconds()
	}
}

// Lag returns how far a standby is behind, and whether it is still replaying the backlog that it
// began with. A standby that cannot read the archive is not catching up.
func (s *Standby) Lag() (behind time.Duration, catchesUp bool) {
	var f stats.Archive
	s.Describe(&f)
	return time.Duration(f.Behind * float64(time.Second)), f.On && !s.caughtUp.Load() && s.published.Load().Trouble == ""
}

// quietAfter returns the longest time between the archive file h and the next one, as long as any node of the writing cluster can
// still write.
func quietAfter(h *chain.Head) time.Duration {
	return time.Duration(h.Next)*time.Millisecond + StuckAfter
}
