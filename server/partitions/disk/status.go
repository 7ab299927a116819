package disk

import (
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/storage/vfs"
)

// StatusWithin is how long monitoring waits for the disk before it uses the previous values.
const StatusWithin = 250 * time.Millisecond

func isOverdue(age time.Duration) bool { return age >= StatusWithin }

// status holds what monitoring last read from the disk, and the operations that it waits for.
type status struct {
	space     syncx.Latest[*Space]
	low       atomic.Bool
	copySpace atomic.Int64
	blocking  atomic.Pointer[time.Time] // when the call of Await in progress began
}

// Space describes the free space on the data directory's disk, in bytes.
type Space struct {
	Free int64 // -1 if unknown
	Size int64 // 0 if unknown
	Full bool  // the log rejects writes
}

// Space returns the free space, or its last known value if the disk does not respond.
func (d *Disk) Space() Space {
	if s := d.status.space.Get(d.readSpace, isOverdue); s != nil {
		return *s
	}
	return Space{Free: -1}
}

func (d *Disk) readSpace() *Space {
	free, err := d.Free()
	if err != nil || free == vfs.UnknownFree {
		free = -1
	}
	size, _ := d.Size() // 0 if unknown
	return &Space{Free: free, Size: size, Full: d.Refuse(replication.MaxEntryBytes) != nil}
}

// SetLow sets the result of Low.
func (d *Disk) SetLow(low bool) { d.status.low.Store(low) }

// Low reports whether writes that add data are rejected for lack of space.
func (d *Disk) Low() bool { return d.status.low.Load() }

// SetCopySpace sets the result of CopySpace.
func (d *Disk) SetCopySpace(bytes int64) { d.status.copySpace.Store(bytes) }

// CopySpace returns how many bytes of rewritten packs the disk can store.
func (d *Disk) CopySpace() int64 { return d.status.copySpace.Load() }

// Await runs a disk operation that blocks a partition, so that StalledFor covers it.
func (d *Disk) Await(operation func()) {
	if d.status.blocking.CompareAndSwap(nil, new(time.Now())) {
		defer d.status.blocking.Store(nil)
	}
	operation()
}

// StalledFor returns the age of the oldest unfinished operation on which writes depend, or 0.
func (d *Disk) StalledFor() time.Duration {
	_, _, age := d.Log.Latency()
	if began := d.status.blocking.Load(); began != nil {
		age = max(age, time.Since(*began))
	}
	return max(age, d.Log.StalledFor(), d.status.space.Pending())
}
