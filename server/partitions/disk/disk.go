package disk

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"log/slog"
	"math"
	"path/filepath"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/diagnostics"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Options holds the dependencies of a Disk.
type Options struct {
	FS          vfs.FS
	Identity    storage.Options       // for a new data directory
	Diagnostics *diagnostics.Recorder // records write and sync latencies
	Fatal       func(error)           // called when the log fails
	Logger      *slog.Logger
}

// Disk is a node's on-disk state.
type Disk struct {
	DataDir *storage.DataDir
	Log     *log.Log
	Packs   *tiered.Store // the cold entries of streams
	Pacer   *pacer.Pacer  // of all background jobs
	// Before030 is true if the data directory was upgraded from version 0.2.0 or older without passing through 0.3.0.
	Before030 bool

	fs           vfs.FS
	segmentBytes int64
	status       status
	lostPacks    []byte    // the content of lostPacksFile
	replicas     []Replica // the replicas found by Open; nil after Replicas has returned them

	listMu      syncx.Mutex // guards the fields below
	list        storage.Replicas
	listChanged bool // list contains dropped replicas that are not yet recorded in replicas.json
}

// Open opens the configured data directory, and creates it if necessary.
func Open(c *config.Config, o Options) (*Disk, error) {
	dataDir, err := storage.Open(o.FS, c.Dir, o.Identity)
	if err != nil {
		return nil, err
	}
	d := &Disk{DataDir: dataDir, Pacer: pacer.New(time.Now), fs: o.FS, listMu: syncx.NewMutex()}
	d.segmentBytes = d.segmentSize(c)
	if err := d.open(c, o); err != nil {
		return nil, errors.Join(err, dataDir.Close())
	}
	return d, nil
}

// segmentSize returns the size of new log segments. The log occupies or reserves four of them, so
// the default is reduced on a small disk.
func (d *Disk) segmentSize(c *config.Config) int64 {
	const smallest = 12 * replication.MaxEntryBytes // Refuse needs two entries to fit in a quarter
	size, _ := d.Size()
	if size == 0 || c.LogSegmentBytes != config.Default().LogSegmentBytes {
		return c.LogSegmentBytes
	}
	return min(c.LogSegmentBytes, max(size/64>>20<<20, smallest))
}

func (d *Disk) open(c *config.Config, o Options) (err error) {
	if err := d.openReplicas(); err != nil {
		return err
	}
	d.Before030, err = d.DataDir.RecordOrigin()
	if err != nil {
		return err
	}
	if d.Packs, err = tiered.Open(d.fs, c.Dir, o.Logger); err != nil {
		return err
	}
	d.Packs.SetPacer(d.Pacer)
	d.recallLostPacks()
	// Read the snapshots and the log concurrently, because both are slow.
	var restored sync.WaitGroup
	defer restored.Wait()
	for i := range d.replicas {
		r := &d.replicas[i]
		restored.Go(func() {
			r.Restored = restore(r.Snapshots)
			r.Snapshots.Candidates() // verifies the previous snapshot if the newest is damaged
		})
	}
	d.Log, err = log.Open(d.fs, filepath.Join(c.Dir, storage.LogDirName), log.Options{
		SegmentBytes: d.segmentBytes, Sync: syncMode(c.Fsync), Logger: o.Logger, Fatal: o.Fatal,
		Wrote: o.Diagnostics.RecordWrite, Synced: o.Diagnostics.RecordSync, Pacer: d.Pacer,
	})
	if err == nil {
		d.Pacer.WatchLog(d.Log.Counters)
	}
	if errors.Is(err, log.ErrNoSpace) {
		return d.NoSpace(err)
	}
	if errors.Is(err, iofs.ErrPermission) {
		return fmt.Errorf("%w: make all files in %s readable and writable for the user that runs Millrace", err, c.Dir)
	}
	return err
}

// Follow registers the callbacks that apply configuration changes.
func (d *Disk) Follow(live *config.Live) {
	d.Packs.LimitFetches(func() int64 {
		free, err := d.Free()
		if err != nil {
			return math.MaxInt64
		}
		reserve := d.LogReserve(live.Config())
		if size, _ := d.Size(); size > 0 {
			reserve = min(reserve, size/4) // or a replica on a small disk could never catch up
		}
		return free - reserve
	})
	live.OnChange("fsync", func(c *config.Config) error {
		if err := c.CheckFsync(); err != nil {
			return err
		}
		return d.Log.SetSync(syncMode(c.Fsync))
	})
}

// Free returns the free bytes on the data directory's disk.
func (d *Disk) Free() (int64, error) { return d.fs.FreeBytes(d.DataDir.Dir()) }

// Size returns the total size of the data directory's disk, or 0 if it is unknown.
func (d *Disk) Size() (int64, error) { return vfs.SizeBytes(d.fs, d.DataDir.Dir()) }

// LogReserve returns the disk space that packs and new replicas must leave free for the log.
func (d *Disk) LogReserve(c *config.Config) int64 {
	size, _ := d.Size() // 0 if unknown
	return Space{Size: size}.LogReserve(c)
}

// LogReserve is Disk.LogReserve for a disk of this size.
func (s Space) LogReserve(c *config.Config) int64 {
	return 2*s.MinSnapshotInterval(c) + s.Size/20
}

// MinSnapshotInterval returns the log growth between snapshots if the disk is nearly full.
func (s Space) MinSnapshotInterval(c *config.Config) int64 {
	const (
		smallest = 16 << 20
		largest  = 1 << 60 // so that sums can't overflow
	)
	if s.Size == 0 || !c.AutoSnapshotLog() {
		return min(c.SnapshotLogBytes, largest)
	}
	return min(c.SnapshotLogBytes, max(s.Size/64, smallest))
}

// LogMargin returns the free space that new data must leave for the log: for its next segments, and
// for writes in flight. On a tiny disk it is half of what the active and the spare segment leave.
func (d *Disk) LogMargin(s Space) int64 {
	margin := 2*d.segmentBytes + 4*replication.MaxEntryBytes
	if s.Size == 0 {
		return margin
	}
	return min(margin, max(s.Size/2-d.segmentBytes, 0))
}

// Refuse returns the error with which all writes are rejected if the log has no space for that many bytes.
func (d *Disk) Refuse(bytes int64) error {
	err := d.Log.CheckSpace(bytes)
	// All usual sizes get the same result, so a replica that reports free space accepts them.
	if err == nil || d.Log.FitsWithoutSpare(max(bytes, 2*replication.MaxEntryBytes)) {
		return nil
	}
	return fmt.Errorf("MISCONF Millrace cannot write to its log; data is safe but writes are rejected: %w; free at least %d bytes on that disk",
		err, d.segmentBytes+bytes)
}

// CheckFree returns an error if the disk is known to have less than that many free bytes.
func (d *Disk) CheckFree(bytes int64) error {
	if free := d.Space().Free; free >= 0 && free < bytes {
		return fmt.Errorf("not enough disk space in %s: free at least %d bytes on that disk", d.DataDir.Dir(), bytes-free)
	}
	return nil
}

// NoSpace adds advice to the error for a log that has no space for a segment.
func (d *Disk) NoSpace(err error) error {
	return fmt.Errorf("%w: free %d bytes on that disk and restart the node; no data is lost", err, d.segmentBytes)
}

// Close closes the log and the packs, and then the data directory, which holds the lock. It does not return the error of a log that
// has already failed, because the node has reported it.
func (d *Disk) Close() error {
	d.SaveLostPacks()
	failed := d.Log.Err() != nil
	err := d.Log.Close()
	if failed {
		err = nil
	}
	return errors.Join(err, d.Packs.Close(), d.DataDir.Close())
}

func syncMode(f config.Fsync) log.SyncMode {
	switch f {
	case config.FsyncEverySec:
		return log.SyncEverySec
	case config.FsyncNo:
		return log.SyncNone
	}
	return log.SyncAlways
}

// Lacks reports whether a directory has no file of that name.
func Lacks(fs vfs.FS, dir, name string) bool {
	_, err := fs.Stat(filepath.Join(dir, name))
	return errors.Is(err, iofs.ErrNotExist)
}
