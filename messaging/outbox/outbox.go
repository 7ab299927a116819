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

// Outbox is a messaging.Broker for a Producer. All methods may be called from several goroutines.
type Outbox struct {
	Logger *slog.Logger // set it before Run; Open sets one that is silent

	target           messaging.Broker
	maxBytes         int64
	lock             io.Closer
	log              *log.Log
	waiting, refused *log.Group
	arrived          chan struct{} // capacity 1, never closed: wakes Run

	mu      sync.Mutex // covers the fields below
	filling *batch
	coming  int64 // size of the records that are not in the log yet

	writing  sync.Mutex // held while records are added to the log
	settling sync.Mutex // held while Refused runs

	running sync.Mutex   // held by Run, which alone uses the fields below
	again   *time.Ticker // when refused messages are tried again
	alone   int          // so many records are forwarded one by one, as one of them may be refused
	stalled bool         // messages wait, and that was logged
}

// ErrFull is returned by Publish while the outbox has no room for the messages. A Producer tries again until its context ends.
var ErrFull = errors.New("the outbox is full")

const (
	usualMaxBytes = 1 << 30
	segmentBytes  = 1 << 20
)

// The groups of the log.
const (
	waitingGroup log.GroupID = 1
	refusedGroup log.GroupID = 2
)

// Open opens the outbox in a folder, which it creates if there is none. The messages in it, with those that the target has refused,
// take up to maxBytes; 0: 1 GiB. The folder takes up to twice as much, and some MiB.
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
		Logger: slog.New(slog.DiscardHandler), target: to, maxBytes: cmp.Or(maxBytes, usualMaxBytes), lock: lock,
		arrived: make(chan struct{}, 1), filling: new(batch),
	}
	o.log, err = log.Open(disk, dir, log.Options{SegmentBytes: segmentBytes, CacheBytes: -1, Fatal: func(error) { o.wake() }})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open outbox: %w", err), lock.Close())
	}
	o.waiting, o.refused = o.log.Group(waitingGroup), o.log.Group(refusedGroup)
	for _, g := range []*log.Group{o.waiting, o.refused} {
		// A newer program has written the last record, if any. Run stops at an earlier one that it can't read.
		if last := g.LastIndex(); last > 0 {
			if _, err := get(g, last); err != nil {
				o.log.TakeBack()
				return nil, errors.Join(fmt.Errorf("open outbox %s: %w", dir, err), o.Close())
			}
		}
	}
	return o, nil
}

// Waiting returns how many calls of Publish have messages that are not forwarded yet. Those that the target has refused do not count.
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

// Close implements messaging.Broker. Run must have returned. The target stays open, and messages that wait stay in the folder.
func (o *Outbox) Close() error { return errors.Join(o.log.Close(), o.lock.Close()) }

func (o *Outbox) wake() {
	select {
	case o.arrived <- struct{}{}:
	default: // Run is about to look already
	}
}
