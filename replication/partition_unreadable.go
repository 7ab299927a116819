package replication

import (
	"errors"
	"fmt"
	"os"
	"slices"
)

// An entry may need on-disk state that is unreadable, and that no other node still has because all of them are further ahead. The
// entry is then partially applied. The replica is quarantined like a diverged one: it serves nothing until it has restored a snapshot
// from the leader.

// ErrStartAgain is wrapped by the error that stops a node at an entry whose on-disk data is unreadable, if the node's clients may have
// had requests in that entry or the replica is already being repaired. After the restart, the node waits for a snapshot from the
// leader, or skips the request (skip.go).
var ErrStartAgain = errors.New("the node must restart")

// unreadable wraps the error that halts a replica because an entry needs data that cannot be read on this node.
type unreadable struct{ error }

func (u unreadable) Unwrap() error { return u.error }

// quarantined reports whether the state has halted on unreadable data, and can wait for another
// replica's snapshot or for a skip record.
func (ap *applier) quarantined() bool {
	if !errors.As(ap.p.state.halted, new(unreadable)) || ap.p.Send == nil {
		return false
	}
	return ap.p.skipper.voting() || slices.ContainsFunc(ap.p.group.committed(), func(m Member) bool { return m.Node != ap.p.Origin.Node })
}

// AwaitsFiles reports whether the replica has halted on unreadable files, and no leader has taken a snapshot for it.
func (p *Partition) AwaitsFiles() bool {
	q := &p.comparison.quarantine
	return q.broken.Load() && q.taken.Load() < q.needs.Load()
}

// awaitSnapshotLocked arranges for a halted replica's state to be replaced by a snapshot from the leader that includes the entry at
// index.
func (ap *applier) awaitSnapshotLocked(index uint64) {
	switch {
	case errors.Is(ap.p.state.halted, errUnmet):
		ap.p.Logger.Info("replica missed a slot migration; waiting for a snapshot from the leader", "err", ap.p.state.halted)
		ap.p.comparison.quarantine.broken.Store(false)
	case ap.p.outbox.newest() > 0 || ap.p.comparison.health.Load() == healthRestored:
		ap.p.Fatal(fmt.Errorf("%w: %w", ErrStartAgain, ap.p.state.halted))
		return
	default:
		ap.p.Logger.Error("replica cannot apply its log; waiting for a snapshot from the leader",
			"code", "partition-apply-halted", "err", ap.p.state.halted)
		timedOut := errors.Is(ap.p.state.halted, os.ErrDeadlineExceeded) // the disk may have recovered already
		ap.p.comparison.quarantine.broken.Store(ap.p.Whole != nil && (timedOut || !ap.p.Whole()))
	}
	ap.p.comparison.quarantine.needs.Store(index)
	ap.p.comparison.health.Store(healthDiffers)
	ap.p.ready.Store(false)
	ap.p.comparison.wake()
}
