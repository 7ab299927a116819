package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Outbox is a messaging.Broker for a Producer. It is safe for concurrent use.
type Outbox struct {
	Logger *slog.Logger // must be set before Run; the default discards all output

	target           messaging.Broker
	maxBytes         int64
	lock             io.Closer
	log              *log.Log
	waiting, refused *log.Group
	arrived          chan struct{} // capacity 1, never closed: wakes Run

	mu           sync.Mutex // guards the fields below
	filling      *batch
	pendingBytes int64 // size of the accepted records that are not in the log yet

	writing   sync.Mutex // held while records are added to the log
	refusedMu sync.Mutex // held while Refused runs

	running     sync.Mutex   // held by Run, which alone uses the fields below
	retryTicker *time.Ticker // triggers the retry of rejected messages
	singles     int          // number of records to forward individually, because one of them may be rejected
	stored      *storedKeys  // a pointer, because Outbox must stay comparable
	stalled     bool         // forwarding is stalled, and that was logged
}

// ErrFull is returned by Publish while the outbox has no space for the messages. A Producer retries until its context is done.
var ErrFull = errors.New("the outbox is full")

const (
	defaultMaxBytes = 1 << 30
	segmentBytes    = 1 << 20
)

// The two sequences in the outbox's log: messages that wait to be forwarded, and messages that the target has rejected.
const (
	waitingGroup log.GroupID = 1
	refusedGroup log.GroupID = 2
)

// Open opens the outbox in a directory, which it creates if necessary. maxBytes limits the size of the stored messages, including
// those that the target has rejected; 0 means 1 GiB. The directory uses up to twice that, plus a few MiB.
func Open(dir string, to messaging.Broker, maxBytes int64) (*Outbox, error) {
	return open(vfs.OS(), dir, to, maxBytes)
}

func open(disk vfs.FS, dir string, to messaging.Broker, maxBytes int64) (*Outbox, error) {
	if err := vfs.MakeFolder(disk, dir); err != nil {
		return nil, fmt.Errorf("open outbox: %w", err)
	}
	lock, err := disk.Lock(filepath.Join(dir, "LOCK"))
	if err != nil {
		return nil, fmt.Errorf("open outbox: %w", err)
	}
	o := &Outbox{
		Logger: slog.New(slog.DiscardHandler), target: to, maxBytes: cmp.Or(maxBytes, defaultMaxBytes), lock: lock,
		arrived: make(chan struct{}, 1), filling: new(batch), stored: &storedKeys{},
	}
	o.log, err = log.Open(disk, dir, log.Options{SegmentBytes: segmentBytes, CacheBytes: -1, Fatal: func(error) { o.wake() }})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open outbox: %w", err), lock.Close())
	}
	o.waiting, o.refused = o.log.Group(waitingGroup), o.log.Group(refusedGroup)
	for _, g := range []*log.Group{o.waiting, o.refused} {
		// Check that the last record is readable: it is the most likely one to have a newer format. An unreadable earlier record makes
		// Run stop.
		if last := g.LastIndex(); last > 0 {
			if _, err := get(g, last); err != nil {
				o.log.RollBackOnClose()
				return nil, errors.Join(fmt.Errorf("open outbox %s: %w", dir, err), o.Close())
			}
		}
	}
	return o, nil
}

// Waiting returns the number of Publish calls whose messages have not been forwarded yet. Rejected messages do not count.
func (o *Outbox) Waiting() int {
	first := o.waiting.FirstIndex()
	if first == 0 {
		return 0
	}
	return int(o.waiting.End() + 1 - first)
}

// Subscribe implements messaging.Broker. It subscribes to the target.
func (o *Outbox) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	return o.target.Subscribe(ctx, s)
}

// Close implements messaging.Broker. Run must have returned. The target stays open, and waiting messages stay in the directory.
func (o *Outbox) Close() error { return errors.Join(o.log.Close(), o.lock.Close()) }

func (o *Outbox) wake() {
	select {
	case o.arrived <- struct{}{}:
	default: // a wakeup is already pending
	}
}
