package assembly

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/storage/vfs"
)

// A stop is abandoned if stallChecks checks in a row find a stall of at least abandonAfter. One check
// would mistake a suspended process for a stalled disk.
const (
	abandonAfter    = 4 * time.Second
	stallChecks     = 5
	stallCheckEvery = 200 * time.Millisecond
)

// ErrDiskStalled is returned by Run and Close if a stalled disk keeps the node from stopping gracefully.
var ErrDiskStalled = errors.New("shutdown abandoned because a disk is stalled")

// watchdog keeps a stalled disk from blocking a stop forever. A system call cannot be canceled, so
// the goroutines that wait for the disk are left behind.
type watchdog struct {
	life      *lifecycle
	disks     []watchedDisk
	preparing atomic.Int32 // the number of requested stops that wait for a snapshot
	prepares  syncx.Signal // preparing has increased
	fired     atomic.Bool
}

type watchedDisk struct {
	holds  string
	stalls func() vfs.Stalls
}

// watch adds a disk, and returns the results of vfs.Watch. The node must use that file system.
func (w *watchdog) watch(fs vfs.FS, holds string) (vfs.FS, func() vfs.Stalls) {
	fs, stalls := vfs.Watch(fs)
	w.disks = append(w.disks, watchedDisk{holds, stalls})
	return fs, stalls
}

// check returns an error if a disk is stalled.
func (w *watchdog) check() error {
	for _, d := range w.disks {
		if stalled := d.stalls().Any; stalled >= abandonAfter {
			return fmt.Errorf("%w: %s has not responded for %v: check the disk, then start the node again",
				ErrDiskStalled, d.holds, stalled.Round(time.Second))
		}
	}
	return nil
}

// run returns the result of work. If a disk is stalled while the node has to stop, run fails the node
// and returns ErrDiskStalled instead, and work continues in the background.
func (w *watchdog) run(ctx context.Context, work func() error) error {
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = work()
	}()
	for !syncx.Closed(done) {
		select {
		case <-done:
		case <-ctx.Done():
		case <-w.life.quit:
		case <-w.life.broken:
		case <-w.prepares:
		}
		if stalled := w.awaitStall(ctx, done); stalled != nil {
			w.fired.Store(true)
			w.life.fail(stalled)
			if errors.Is(w.life.first, cluster.ErrRemoved) { // a supervisor must not start the node again
				return errors.Join(w.life.first, ErrDiskStalled)
			}
			return stalled
		}
	}
	return err
}

// awaitStall returns nil when done is closed, or the node no longer has to stop.
func (w *watchdog) awaitStall(ctx context.Context, done <-chan struct{}) error {
	failures := 0
	for ctx.Err() != nil || w.preparing.Load() > 0 || syncx.Closed(w.life.quit) || syncx.Closed(w.life.broken) {
		select {
		case <-done:
			return nil
		case <-time.After(stallCheckEvery):
		}
		err := w.check()
		if err == nil {
			failures = 0
			continue
		}
		failures++
		if failures == stallChecks || w.fired.Load() {
			return err
		}
	}
	return nil
}

// StartFinalSnapshot implements commands.Operator.
func (no node) StartFinalSnapshot(done func(error)) bool {
	w := no.n.watchdog
	w.preparing.Add(1)
	w.prepares.Notify()
	finish := func(err error) {
		defer w.preparing.Add(-1)
		done(err)
	}
	if no.StartSnapshot(finish) {
		return true
	}
	w.preparing.Add(-1)
	stalled := w.check() // the snapshot in progress may never finish
	w.life.report(stalled)
	return stalled != nil
}
