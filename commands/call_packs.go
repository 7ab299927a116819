package commands

import (
	"errors"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

const (
	// stepsPerPack is how much each pack (a block of stream entries on disk) that a script reads counts against its step limit. Cached
	// packs cost the same, because all replicas must abort the script at the same step. See scriptRun.packCost.
	stepsPerPack  = 20_000
	stepsPerBlock = 1250
	// maxTriedBytes limits what a read loads from the page cache while it holds the partition lock.
	maxTriedBytes = 4 * BlockBytes
)

// wouldBlock is the panic value that aborts a read that would wait for disk I/O while it holds the partition lock. It is a panic so
// that no caller can mistake entries that are not loaded for the end of the stream.
type wouldBlock struct{}

// recoverWouldBlock recovers from a wouldBlock panic and sets *would. It must be deferred.
func recoverWouldBlock(would *bool) {
	switch v := recover().(type) {
	case nil:
	case wouldBlock:
		*would = true
	default:
		panic(v)
	}
}

// packUse controls how a command may read packs (blocks of stream entries on disk), and tracks what it has read so far.
type packUse struct {
	mayWait      bool              // the command may wait for disk I/O although it holds the partition lock
	waits        func(load func()) // see Machine.OnWait; may be nil
	tolerant     bool              // a read error fails only the reply, not the command; see packWatcher.Tolerates
	abortsAtLoss bool              // see untilLoss
	lost         *Losses           // nil unless the log entry has declared any, or its replay has gaps
	scriptRead   *bool             // see Machine.ScriptReadPack; nil in a read
	last         *streams.Pack     // the pack read most recently
	steps        int               // script steps charged for the packs read so far
	tried        int64             // bytes counted by loadOrAbort
	replyBytes   int               // bytes of the reply that came from packs
	readErr      error             // set if entries of the reply could not be read
}

// packWatcher adapts a Call to streams.Watcher.
type packWatcher Call

// EntersPack implements streams.Watcher.
func (w *packWatcher) EntersPack(p *streams.Pack, half streams.Half, waits bool) {
	if w.packs.abortsAtLoss {
		w.packs.lost.abortAt(p, half)
	}
	if w.inScript && w.packs.scriptRead != nil {
		*w.packs.scriptRead = true
	}
	if last := w.packs.last; last == nil || !last.Is(p) {
		w.packs.last = p
		if _, isBlock := p.Offset(); isBlock {
			w.packs.steps += stepsPerBlock
		} else {
			w.packs.steps += stepsPerPack
		}
	}
	switch {
	case !waits:
	case !w.packs.mayWait:
		w.loadOrAbort(p, half)
	case w.packs.waits != nil:
		w.packs.waits(func() { w.await(p, half) })
	}
}

// maxAwaits is how often a logged command loads a pack after a timeout, of ten seconds on a node.
const maxAwaits = 5

// await loads a pack. It ignores errors, which the stream reports when it reads the pack. A logged
// command outwaits a transient one: it would otherwise halt its replica, and might be discarded.
func (w *packWatcher) await(p *streams.Pack, half streams.Half) {
	for range maxAwaits {
		if _, err := p.Load(half); !w.Applying || !errors.Is(err, streams.ErrTransient) {
			return
		}
	}
}

// HasLosses implements streams.LossWatcher.
func (w *packWatcher) HasLosses() bool { return w.packs.lost.from(w.Level) != nil }

// Lost implements streams.LossWatcher.
func (w *packWatcher) Lost(p *streams.Pack, half streams.Half) bool {
	return w.packs.lost.covers(p, half)
}

// loadOrAbort loads a block for a read that must not wait. A few blocks from the page cache cost less than a retry on a view.
func (w *packWatcher) loadOrAbort(p *streams.Pack, half streams.Half) {
	at, ok := p.Place().(streams.SharedPlace)
	if _, isBlock := p.Offset(); !ok || !isBlock {
		panic(wouldBlock{})
	}
	w.packs.tried += max(p.Size(), BlockBytes)
	if w.packs.tried > maxTriedBytes || !at.TryLoad(p, half) {
		at.Expect(p, half) // only a few retries run at a time, which would leave the disk idle
		panic(wouldBlock{})
	}
}

// Tolerates implements streams.Watcher. It lets a write command continue after stream entries could not be read from disk. The command
// must change the state exactly as on the other replicas, which build no reply and so need only the entry IDs. Its client receives the
// error.
func (w *packWatcher) Tolerates(err *streams.PackError) bool {
	if w.packs.tolerant {
		w.DiscardReply, w.packs.readErr = true, err
	}
	return w.packs.tolerant
}

// begin returns the part of a pack that the command loads first: the IDs if the command builds no reply, and otherwise the entries.
func (w *packWatcher) begin() streams.Half {
	if w.DiscardReply && w.Applying {
		return streams.PackIDs
	}
	return streams.PackEntries
}

// watched returns k with this call attached as its streams.Watcher, which is notified before entries are read from disk.
func (c *Call) watched(k *keyspace.Key) *keyspace.Key {
	if c.State == nil {
		return k // a read on a snapshot view holds no lock, so it may wait for the disk
	}
	w := (*packWatcher)(c)
	return k.Watched(w, w.begin())
}

// watch is like watched for a stream that the call may modify. It stays in effect until the command ends.
func (c *Call) watch(s *keyspace.StreamValue) {
	w := (*packWatcher)(c)
	s.Watch(w, w.begin())
}
