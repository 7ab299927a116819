package partitions

import (
	"sync/atomic"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/routing/forward"
)

// watcher sends invalidations for client-side caching. It does so after each command, before the command's reply is delivered. So once
// a client has the reply, an invalidation was sent to all clients that had read the key. Only the apply goroutine may use watcher,
// except that readers may call remember.
type watcher struct {
	of            atomic.Pointer[resp.Server] // the server for client connections; set once, before anything is applied
	forwardServer *forward.Server             // notifies other nodes; nil on a standalone node
	keys          []string                    // keys that the command being applied has changed
	many          bool                        // the command changed too many keys to list them
}

func (w *watcher) front() *resp.Server { return w.of.Load() }

// paused reports whether clients are paused, in which case no key expires.
func (w *watcher) paused() bool {
	_, paused := w.front().Paused()
	return paused
}

// KeyChanged implements keyspace.Observer.
func (w *watcher) KeyChanged(name string) {
	if !w.front().Tracked().Active() && !w.forwardServer.Tracks() {
		return
	}
	// A command may change one key several times in a row.
	if n := len(w.keys); n == 0 || w.keys[n-1] != name {
		w.keys = append(w.keys, name)
	}
}

// ManyChanged implements keyspace.Observer.
func (w *watcher) ManyChanged() { w.many = true }

// invalidate invalidates the keys that a request has changed. r is nil for changes that no request made.
func (w *watcher) invalidate(r *replication.Request) {
	if w.many {
		w.many = false
		w.forwardServer.Changed(r, nil)
		if table := w.front().Tracked(); table.Active() {
			table.InvalidateAll()
		}
	}
	if len(w.keys) == 0 {
		return
	}
	w.forwardServer.Changed(r, w.keys)
	w.front().Tracked().Invalidate(w.keys, trackerOf(r))
	clear(w.keys)
	w.keys = w.keys[:0]
	if cap(w.keys) > maxKeptKeys {
		w.keys = nil
	}
}

// maxKeptKeys is the largest capacity with which the list of keys is kept for the next command.
const maxKeptKeys = 1024

// trackerOf returns the tracker of the request's client, nil if it has none.
func trackerOf(r *replication.Request) *tracking.Tracker {
	if r == nil {
		return nil
	}
	if c, ok := r.Client.(tracking.Reader); ok {
		return c.Tracker()
	}
	return nil
}

// remember records the keys that a request has read, so that its client's cache is invalidated when they change. The caller holds the
// lock under which the keys were read, so that no change can intervene.
func (w *watcher) remember(r *replication.Request) {
	if r.Tracks {
		names := commands.Names(routing.KeysOf(r), r.Args)
		for i := range names {
			names[i] = topic.NameOf(names[i])
		}
		w.rememberKeys(r, names)
	}
}

func (w *watcher) rememberKeys(r *replication.Request, names [][]byte) {
	reader, _ := r.Client.(tracking.Reader)
	if len(names) == 0 || forward.Read(r, names) || reader == nil {
		return
	}
	reader.DidRead()
	if w.front().Tracked().Remember(reader.Tracker(), names) {
		w.front().Flush()
	}
}
