package archiver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/config"
)

const (
	// An archive file is written once its oldest write is fileEvery old, or when it reaches fileBytes.
	fileEvery = 5 * time.Second
	fileBytes = 16 << 20
	// idleEvery is the interval of empty heartbeat files, which distinguish an idle cluster from a dead one. leaseEvery replaces it if
	// backup-log-within is set.
	idleEvery  = time.Minute
	leaseEvery = 10 * time.Second
	// findEvery is how long the writer relies on its cached last file before it lists the archive again.
	findEvery = archive.MinAge / 2
)

// writer is the state of the writer goroutine.
type writer struct {
	found   time.Time // when the writer last listed the archive to find the last file
	first   uint64    // the number of the next file, if the archived log has no last file to continue from
	probed  bool
	wrote   time.Time // when the writer began its last file
	logged  uint64    // the total bytes written to the node's log when the last file was begun
	worked  time.Duration
	full    bool      // the last file was full, so samples may remain to be written
	lowered time.Time // since when backup-log-within has been lower than the value recorded in the last file
	failed  outage    // failures to write a file
	forks   []string  // the IDs of the forked archives that were already reported in the server log

	gapFile  uint64    // the last file for which entries were missing
	gapSince time.Time // when the wait for them began
}

// keepWriting writes the files that are due while this node is the writer, until ctx ends.
func (j *job) keepWriting(ctx context.Context) {
	j.noteFile(ctx, j.checkTakeover(ctx))
	close(j.checked)
	for {
		select {
		case <-ctx.Done():
			return
		case <-j.sampled:
		}
		for j.due() {
			began := time.Now()
			err := j.write(ctx)
			j.o.Disk.Pacer.Count(pacer.Archive, time.Since(began))
			j.noteFile(ctx, err)
			if err != nil {
				break
			}
		}
	}
}

// errNoRecoveryPointYet means that archiving cannot start until the partitions have reached a first recovery point.
var errNoRecoveryPointYet = errors.New("no recovery point yet")

// errChainMissing keeps a cluster that relies on backup-log-within for split-brain protection from archiving to a location that lacks
// its earlier files. The location may be an empty mount point, while a standby was promoted in the real archive.
var errChainMissing = errors.New("this cluster's archive is missing from backup-to, so a standby may have been promoted")

func (j *job) noteFile(ctx context.Context, err error) {
	if ctx.Err() != nil || errors.Is(err, errOver) {
		return
	}
	j.mu.Lock()
	j.fileErr = plain(err)
	j.mu.Unlock()
	j.failed.note(j, err, 0)
}

// outage is a period of repeated failures. Its beginning and end are logged.
type outage struct {
	since  time.Time
	logged bool
}

// note records the result of an attempt. An outage shorter than quiet is not logged.
func (o *outage) note(j *job, err error, quiet time.Duration) {
	if err == nil {
		if o.logged {
			j.o.Logger.Info("log archiving resumed", "after", time.Since(o.since).Round(time.Second))
		}
		*o = outage{}
		return
	}
	if o.since.IsZero() {
		o.since = time.Now()
	}
	if !o.logged && time.Since(o.since) >= quiet {
		o.logged = true
		j.o.Logger.Warn("log archiving failed; retrying every second", "code", "archive-write-failed", "to", j.Address, "err", err)
	}
}

// due reports whether this node has to write a file now.
func (j *job) due() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case !j.writes:
		return false
	case j.isDemotion(j.last):
		return true // the demotion is archived, and write must still make this cluster a standby
	case len(j.samples) > 0:
		return j.urgent || j.full || j.wrote.IsZero() || j.samples[len(j.samples)-1].sealed() ||
			time.Since(j.samples[0].taken) >= j.scaled(fileEvery, 3)-sampleEvery*3/2 || // a write may predate its sample by sampleEvery
			time.Since(j.wrote) >= j.scaled(idleEvery, 3) && j.o.Role.Limit() > 0 ||
			j.o.Disk.Log.Stats().Bytes-j.logged >= fileBytes
	case j.last == nil || time.Since(j.current) > 2*sampleEvery: // no heartbeat file without a recent sample: it would claim that nothing has changed
		return false
	}
	return time.Since(j.wrote) >= time.Duration(j.last.Next)*time.Millisecond-sampleEvery/2 || j.last.Within != j.within(j.last).Milliseconds()
}

// isDemotion reports whether the file with header h records this cluster's demotion, after which the cluster may write no more files.
// h may be nil.
func (j *job) isDemotion(h *chain.Head) bool {
	return h != nil && h.Demoted && h.Takeover.Count == j.takeovers
}

// within returns the backup-log-within to record in the next file. After the setting is lowered, other nodes may still use the old
// value, so within keeps returning the old value until that much time has passed.
func (j *job) within(last *chain.Head) time.Duration {
	limit, named := j.o.Live.Config().BackupLogWithin, time.Duration(last.Within)*time.Millisecond
	if limit == 0 || limit >= named {
		j.lowered = time.Time{}
		return limit
	}
	if j.lowered.IsZero() {
		j.lowered = time.Now()
	}
	if time.Since(j.lowered) < named {
		return named
	}
	return limit
}

// write writes the next archive file. If another node has already written it, write reads the end of the archive instead.
func (j *job) write(ctx context.Context) error {
	if err := j.prepare(ctx); err != nil {
		return err
	}
	if last := j.head(); j.isDemotion(last) {
		return j.checkRole(ctx, last) // no file may follow the demotion
	}
	began, logged := time.Now(), j.o.Disk.Log.Stats().Bytes
	f, err := j.compose(ctx)
	if err == nil && j.o.Live.Config().Fsync != config.FsyncAlways {
		err = j.o.Disk.Log.Sync() // after a crash the log must still have what the archive has
	}
	if err != nil {
		return err
	}
	size, err := j.Write(ctx, &f.Head, f.entries)
	if errors.Is(err, fs.ErrExist) {
		return j.find(ctx)
	} else if err != nil {
		return err
	}
	j.files.Add(1)
	j.bytes.Add(uint64(size))
	j.wrote, j.logged, j.worked, j.full = began, logged, f.worked, f.full()
	return j.written(ctx, f)
}

// prepare checks that the store supports archiving, and finds the last file of the archived log unless it is already known.
func (j *job) prepare(ctx context.Context) error {
	if !j.probed {
		if err := j.Probe(ctx); err != nil {
			return err
		}
		j.probed = true
	}
	known, err := j.endIsKnown(ctx)
	if err == nil && !known {
		err = j.find(ctx)
	}
	if err != nil || j.head() != nil {
		return err
	}
	return j.checkBeginning(ctx)
}

// endIsKnown reports whether the store still has the last file that this node knows. The location can be emptied or replaced at any
// time.
func (j *job) endIsKnown(ctx context.Context) (bool, error) {
	last := j.head()
	if last == nil || j.found.IsZero() || (&standby.Lease{At: j.found}).Age() > findEvery {
		return false, nil
	}
	h, err := j.Head(ctx, last.Number)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if errors.Is(err, chain.ErrDamaged) {
		return true, nil // the file exists, and the next file does not depend on its contents
	}
	return err == nil && h.Hash == last.Hash, err
}

// checkBeginning returns an error if the cluster may not start a new archived log at this location.
func (j *job) checkBeginning(ctx context.Context) error {
	j.mu.Lock()
	allowed := j.mayBegin
	j.mu.Unlock()
	if allowed || broken.Is(broken.EmptyPlaceGivesLease) || j.o.Role.Get().Within == 0 || j.o.Live.Config().BackupLogWithin == 0 {
		return nil
	}
	l, err := j.List(ctx, 0)
	if err != nil || l.Last != 0 { // files exist, so the location is the right one and has only lost its last files
		return err
	}
	return fmt.Errorf("%w: restore access to it. If no standby was promoted, millrace cluster promote --new-archive starts a new archive", errChainMissing)
}

// written updates the samples, the lease and the role after this node has written a file.
func (j *job) written(ctx context.Context, f *file) error {
	h := f.Head
	h.Moments = nil
	j.mu.Lock()
	j.samples = slices.DeleteFunc(j.samples, func(s *sample) bool { return slices.Contains(f.samples, s) })
	j.learnLocked(&h)
	j.current, j.progressed, j.urgent = later(j.current, f.current), time.Now(), j.urgent && f.full()
	j.mu.Unlock()
	var unrecorded error
	if r := j.o.Role.Get(); r.Within != h.Within && r.Role == meta.Leads {
		r.Within = h.Within
		unrecorded = j.change(ctx, r)
	}
	// Grant the write lease only once the cluster's role record shows that it uses leases, because checkBeginning relies on that
	// record.
	if !f.current.IsZero() && (unrecorded == nil || j.o.Role.Get().Within > 0) {
		j.o.Role.Extend(standby.Lease{At: f.current, Within: time.Duration(h.Within) * time.Millisecond})
	}
	switch {
	case h.Gap != "" && h.Number > 1:
		j.o.Logger.Error("archive has a gap; point-in-time recovery is not possible between the gap and the backup that follows",
			"code", "archive-gap", "file", h.Number, "why", h.Gap)
		j.o.Note("recorded a gap in the archive", true)
	case h.Gap != "":
		j.o.Logger.Info("log archiving started", "to", j.Address, "chain", j.ID)
	}
	if h.Gap != "" {
		j.auditSoon.Store(true)
	}
	if h.Demoted {
		return j.checkRole(ctx, &h)
	}
	return unrecorded
}

// change replaces the persistent record of the cluster's role.
func (j *job) change(ctx context.Context, to standby.Record) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askWithin) // ignore cancellation, because the role change itself cancels this job
	defer cancel()
	return j.o.Role.Change(ctx, to, nil)
}
