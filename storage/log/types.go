package log

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
)

// GroupID identifies a Raft group on the node.
type GroupID uint32

func (g GroupID) String() string { return strconv.FormatUint(uint64(g), 10) }

// SegmentNum is a segment's sequence number. It increases monotonically.
type SegmentNum uint64

// String returns the number as used in file names.
func (n SegmentNum) String() string { return fmt.Sprintf("%06d", uint64(n)) }

// Entry is a log entry of a Raft group.
type Entry struct {
	Index, Term uint64
	Type        uint8
	Data        []byte
	Extensions  []byte // must be smaller than 16 MiB
	AppendedAt  int64  // the leader's time, in Unix nanoseconds
}

// State is a group's term and vote.
type State struct {
	Term, VoteTerm uint64
	VoteFor        []byte
}

func (s State) equal(o State) bool {
	return s.Term == o.Term && s.VoteTerm == o.VoteTerm && bytes.Equal(s.VoteFor, o.VoteFor)
}

// SyncMode determines when entries are synced. Terms and votes are always synced immediately.
type SyncMode uint8

const (
	SyncAlways   SyncMode = iota // Append returns when the entries are on disk
	SyncEverySec                 // Run syncs every second
	SyncNone                     // the kernel decides; only full segments are synced
)

func (m SyncMode) String() string {
	switch m {
	case SyncAlways:
		return "always"
	case SyncEverySec:
		return "everysec"
	case SyncNone:
		return "no"
	}
	return fmt.Sprintf("SyncMode(%d)", uint8(m))
}

// Defaults and bounds of Options.
const (
	DefaultSegmentBytes = 64 << 20
	MinSegmentBytes     = 16 << 10
	DefaultCacheBytes   = 4 << 20
)

// Options configure Open. The zero value is valid.
type Options struct {
	SegmentBytes int64        // segment size, rounded up to whole pages; 0 means DefaultSegmentBytes
	Sync         SyncMode     // defaults to SyncAlways
	CacheBytes   int64        // per-group cache of the newest entries; 0 means DefaultCacheBytes, and a negative value disables it
	Logger       *slog.Logger // nil discards all output
	// Fatal is called once, with the write or sync error that failed the log. It must not call into the log.
	Fatal func(error)
	// Wrote and Synced, if not nil, are called with the duration of each write and each
	// sync. They must not call into the log.
	Wrote, Synced func(time.Duration)
	// Retry is the delay between attempts to create a spare segment. 0 means one second.
	Retry time.Duration
	// Pacer, if not nil, paces the filling of the spare and the freeing of segments.
	Pacer *pacer.Pacer
}

// Errors. Every method that writes can return ErrFailed and ErrClosed.
var (
	// ErrFailed means that an earlier write or sync failed. The on-disk state is unknown, and nothing more is acknowledged. The
	// returned error also wraps the cause.
	ErrFailed = errors.New("log failed")
	// ErrClosed means that Close was called.
	ErrClosed = errors.New("log closed")
	// ErrReadOnly means that the log was opened with OpenReadOnly.
	ErrReadOnly = errors.New("log is open read-only")
	// ErrNotFound means that the group does not hold the requested index.
	ErrNotFound = errors.New("log entry not found")
	// ErrOrder means that the entries passed to Append do not follow the group's last entry, or that Reset was called with the maximum
	// index. Nothing was written.
	ErrOrder = errors.New("index out of order")
	// ErrNoSpace means that there is no disk space for another segment. Nothing was written, and the log remains usable.
	ErrNoSpace = errors.New("no space for a log segment")
	// ErrTooLarge means that an entry's data or extensions do not fit in a frame.
	ErrTooLarge = errors.New("log entry too large")
)

// DamageError reports corruption: previously synced bytes are invalid, or a file is missing. Open and Inspect return it.
type DamageError struct {
	Path   string
	Offset int64
	Reason string
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("log damaged: %s at offset %d: %s", e.Path, e.Offset, e.Reason)
}

// VersionError reports a segment written by a newer Millrace version.
type VersionError struct {
	Path    string
	Version uint32
}

func (e *VersionError) Error() string {
	return fmt.Sprintf("log segment %s has format version %d, but this version of Millrace supports %d", e.Path, e.Version, formatVersion)
}
