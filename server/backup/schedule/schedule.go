package schedule

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/store"
)

// pollInterval is the retry delay after a failure, the interval at which the store is checked for a missing backup, and the delay
// between the turns of successive nodes.
const pollInterval = 10 * time.Minute

var (
	// ErrNoLocation is returned by Now when no backup location is configured.
	ErrNoLocation = errors.New("no backup location is configured")
	// ErrRunning is returned by Now while a backup is in progress.
	ErrRunning = errors.New("a backup is already in progress")

	errPlanChanged = errors.New("the backup location or the chain has changed")
)

// Plan specifies where backups are stored and how often they are created.
type Plan struct {
	To    string // backup location; empty disables backups
	Every time.Duration
	Keep  int    // how many to keep; the oldest are removed first
	Chain string // archive ID used in backup names; if empty, the cluster ID is used
	// Audited is true if the log archiver already checks for backups that vanish from the store, so that the schedule need not.
	Audited bool
}

// Node is the part of the node that a Schedule uses. Only Run calls it.
type Node interface {
	// Turn returns how many nodes precede this one in the backup order. It is negative if this node creates no backups.
	Turn() int
	// Others returns the backup status of the other nodes, omitting those that don't respond.
	Others() []Other
	// Holds reports whether a backup still matches the current state.
	Holds(file io.Reader) bool
	// Backup writes a backup of the current state. It calls moved whenever it makes progress without writing.
	Backup(ctx context.Context, name backup.Name, to io.Writer, moved func()) error
	// Made is called after a backup is stored and before older ones are pruned. It removes the files that only deleted backups needed.
	Made(ctx context.Context, plan Plan, name backup.Name) error
}

// Options configure a Schedule.
type Options struct {
	Cluster string // cluster ID
	Node    Node
	Open    func(location string) (store.Store, error)
	Clock   func() time.Time // the cluster-wide clock; defaults to time.Now
	Steps   func() uint32    // how often Clock has been stepped; may be nil, and must not block
	Logger  *slog.Logger
}

// Schedule runs the backups of a node. Run does the work; all other methods may be called from any goroutine.
type Schedule struct {
	Options
	changed chan struct{} // capacity 1; never closed

	// mu guards the fields below.
	mu        sync.Mutex
	plan      Plan
	requested time.Time     // time of a client's backup request that has not started yet; zero if there is none
	extra     bool          // the log archive has requested an unscheduled backup
	status    stats.Backups // the statistics, except for Makes, which Stats fills in
	// running is the name of the backup in progress, and lastProgress is when that backup last made progress.
	running      string
	lastProgress time.Time
	// cancel aborts Run's current work when the plan's location changes. It is nil until Run has started.
	cancel context.CancelCauseFunc

	// Only Run uses the fields below.
	location [2]string // the backup location and archive ID to which the fields below apply
	doneSlot time.Time // the last time slot that needs no further backup
	missing  time.Time // the first time slot after the newest backup for which this node found no backup; zero if there is none
	missed   time.Time // when this node noticed that backup to be missing, by the monotonic clock
}

// New returns a Schedule without a plan.
func New(o Options) *Schedule {
	if o.Clock == nil {
		o.Clock = time.Now
	}
	if o.Steps == nil {
		o.Steps = func() uint32 { return 0 }
	}
	return &Schedule{Options: o, changed: make(chan struct{}, 1)}
}

// SetPlan replaces the plan. If the location or the archive ID changes, it cancels the running backup, because the old location may be
// stalled.
func (s *Schedule) SetPlan(p Plan) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.To != s.plan.To || p.Chain != s.plan.Chain {
		s.status.BackupStatus, s.status.Took = stats.BackupStatus{Last: time.Now(), Running: s.status.Running}, 0
		if s.cancel != nil {
			s.cancel(errPlanChanged)
		}
		if !s.requested.IsZero() {
			s.logCancelled(s.plan, s.nameOf(s.plan, s.requested))
			s.requested = time.Time{}
		}
	}
	s.plan, s.status.Every = p, p.Every.Seconds()
	if p.To == "" {
		s.status.Every = 0
	}
	s.wake()
}

// Now makes this node start a backup at once, even when it is another node's turn. It returns the name that the backup
// will have.
func (s *Schedule) Now() (name string, err error) {
	now := s.Clock()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.plan.To == "":
		return "", ErrNoLocation
	case s.status.Running || !s.requested.IsZero():
		return "", ErrRunning
	}
	s.requested = now
	s.wake()
	return s.nameOf(s.plan, s.requested).String(), nil
}

// Extra makes this node start a backup that does not count toward Plan.Keep. It does nothing while a backup is running.
func (s *Schedule) Extra() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.status.Running {
		s.extra = true
		s.wake()
	}
}

func (s *Schedule) wake() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// Stats returns the backup statistics.
func (s *Schedule) Stats() stats.Backups {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := s.status
	if !status.Failed && time.Since(s.lastProgress) < stalledAfter {
		status.Makes = s.running
	}
	return status
}

// updateStats updates the statistics for a location, unless the plan has since switched to another location.
func (s *Schedule) updateStats(location string, change func(*stats.Backups)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if location == s.plan.To {
		change(&s.status)
	}
}

// Run creates scheduled and requested backups until ctx is done.
func (s *Schedule) Run(ctx context.Context) {
	for {
		timer := time.NewTimer(s.poll(ctx))
		select {
		case <-ctx.Done():
			timer.Stop()
			return
		case <-s.changed:
			timer.Stop()
		case <-timer.C:
		}
	}
}

// poll creates the backup that is due, if any, and returns the delay until the next poll.
func (s *Schedule) poll(ctx context.Context) (delay time.Duration) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s.mu.Lock()
	plan, requested, extra := s.plan, s.requested, s.extra
	s.requested, s.extra, s.cancel = time.Time{}, false, cancel
	select {
	case <-s.changed: // drain: plan and requested were just read
	default:
	}
	s.mu.Unlock()
	if location := [2]string{plan.To, plan.Chain}; location != s.location {
		s.location, s.doneSlot, s.missing = location, time.Time{}, time.Time{}
	}
	if plan.To == "" {
		s.reportNoLocation()
		return pollInterval
	}
	slot, wait := s.Clock().Truncate(plan.Every), pollInterval
	var err error
	switch {
	case !requested.IsZero():
		err = s.makeRequested(ctx, plan, s.nameOf(plan, requested))
	case extra:
		err = s.makeExtra(ctx, plan, slot)
	case !slot.Equal(s.doneSlot) || s.vanished(ctx, plan):
		wait, err = s.ensureBackup(ctx, plan, slot)
	}
	next := slot.Add(plan.Every).Sub(s.Clock())
	if err != nil && ctx.Err() == nil {
		if requested.IsZero() {
			next = pollInterval
		}
		s.Logger.Error("backup failed", "code", "backup-failed", "to", plan.To, "next-try-in", next.Round(time.Second), "err", err)
		s.updateStats(plan.To, func(f *stats.Backups) {
			f.Failed = true
			f.Failures++
		})
	}
	return min(next, wait, pollInterval)
}

// ensureBackup creates the backup for a time slot if it is missing and this node's turn has come. Before this node's turn, it returns
// the remaining delay.
func (s *Schedule) ensureBackup(ctx context.Context, plan Plan, slot time.Time) (wait time.Duration, err error) {
	to, all, err := s.list(ctx, plan)
	wait = s.wait(slot, all)
	if err != nil {
		if wait > 0 {
			return wait, nil // the nodes with earlier turns report the error
		}
		return pollInterval, err
	}
	s.recordNewest(plan, all)
	switch {
	case s.inSlot(all, plan, slot):
	case wait > 0:
		return wait, nil
	case s.unchanged(ctx, plan, to, all):
	case s.madeElsewhere(s.nameOf(plan, slot)):
		s.missing = time.Time{}
		return pollInterval, nil
	default:
		err = s.make(ctx, to, plan, s.nameOf(plan, slot))
	}
	if err == nil {
		s.doneSlot, s.missing = slot, time.Time{}
	}
	return pollInterval, err
}

// vanished reports whether the newest backup is no longer in the store, and no other node has made a newer one. The current time slot
// then needs a backup again.
func (s *Schedule) vanished(ctx context.Context, plan Plan) bool {
	name := s.Stats().File
	if parsed, ok := backup.ParseName(name); !ok || parsed.Extra || plan.Audited {
		return false
	}
	_, all, err := s.list(ctx, plan)
	if err != nil || slices.ContainsFunc(all, func(m storedBackup) bool { return m.Name >= name }) {
		s.recordNewest(plan, all)
		return false
	}
	s.Logger.Error("newest backup is missing from the store; taking a new one", "code", "backup-missing", "to", plan.To, "name", name)
	s.updateStats(plan.To, func(f *stats.Backups) {
		f.File, f.Bytes, f.Failed = "", 0, true
		f.Failures++
	})
	s.doneSlot = time.Time{}
	return true
}

func (s *Schedule) inSlot(all []storedBackup, plan Plan, slot time.Time) bool {
	steps := s.Steps()
	return slices.ContainsFunc(all, func(m storedBackup) bool {
		return m.steps >= steps && !m.at.Before(slot) && m.at.Before(slot.Add(plan.Every))
	})
}

// list returns the cluster's scheduled backups, oldest first.
func (s *Schedule) list(ctx context.Context, plan Plan) (store.Store, []storedBackup, error) {
	from, err := s.Open(plan.To)
	if err != nil {
		return nil, nil, err
	}
	files, err := from.List(ctx, "")
	return from, backupsOf(s.nameOf(plan, time.Time{}).Of, false, files), err
}

// newest returns the newest backup, if there is one. It ignores backups dated in the future, which come from a wrong clock.
func (s *Schedule) newest(all []storedBackup) (m storedBackup, found bool) {
	now := s.Clock()
	for _, m := range slices.Backward(all) {
		if !m.at.After(now) {
			return m, true
		}
	}
	return storedBackup{}, false
}

// recordNewest records the newest backup in the statistics. Another node or an earlier process may have created it.
func (s *Schedule) recordNewest(plan Plan, all []storedBackup) {
	last, found := s.newest(all)
	if !found {
		return
	}
	written := last.at.Add(time.Since(s.Clock()).Round(time.Second)) // names have the cluster's time, statistics this node's
	if last.Written.After(written) && last.Written.Before(time.Now()) {
		written = last.Written
	}
	s.updateStats(plan.To, func(f *stats.Backups) {
		if f.File != last.Name {
			f.File, f.Bytes, f.Last, f.Took, f.Failed = last.Name, last.Bytes, written, 0, false
		}
	})
}

// unchanged reports whether the last backup still matches the current state. If so, that backup counts as current.
func (s *Schedule) unchanged(ctx context.Context, plan Plan, in store.Store, all []storedBackup) bool {
	last, found := s.newest(all)
	if !found {
		return false
	}
	file, err := in.Open(ctx, last.Name)
	if err != nil {
		return false // assume a change, because an unneeded backup is harmless
	}
	defer file.Close()
	if !s.Node.Holds(file) {
		return false
	}
	s.updateStats(plan.To, func(f *stats.Backups) { f.Last, f.Failed = time.Now(), false })
	s.Logger.Info("backup skipped: no changes since the last backup", "name", last.Name)
	return true
}
