package resp

import (
	"context"
	"slices"

	"github.com/millrace-io/millrace/internal/syncx"
)

// Approximate memory overhead of per-client state, in bytes.
const (
	perSubscription = 200
	perWatchedKey   = 200
	perPrefix       = 100
)

// memoryLocked returns the client's memory usage: its unfinished commands, its unread replies, and its per-client state.
func (s *Session) memoryLocked() int {
	i := &s.info
	n := i.buffered + s.replies.unfilledBytes + s.replies.unsent() + i.queuedBytes + s.watches.bytes + s.pubsub.bytes + len(i.name) + len(i.libName) + len(i.libVer)
	return n + s.fieldsets.Bytes() + s.track.bytesLocked()
}

// evictEvery is how often the total memory of clients is checked against Limits.Memory.
const evictEvery = syncx.Tick

// limitMemory enforces Limits.Memory and Options.Memory until ctx is done.
func (srv *Server) limitMemory(ctx context.Context) {
	syncx.EveryTick(ctx, evictEvery, func() {
		if limit := srv.limits.Load().Memory; limit > 0 {
			srv.evict(limit)
		}
		srv.shedSubscribers()
	})
}

// evict disconnects the clients that use the most memory until the total is within the limit. In-process clients and clients with
// CLIENT NO-EVICT are neither counted nor evicted.
func (srv *Server) evict(limit int64) {
	var clients []clientBytes
	total := int64(0)
	for _, s := range srv.clients.all() {
		s.mu.Lock()
		if !s.replies.discards() && !s.info.noEvict && !s.inProcess {
			clients = append(clients, clientBytes{s, int64(s.memoryLocked())})
			total += clients[len(clients)-1].bytes
		}
		s.mu.Unlock()
	}
	if total <= limit {
		return
	}
	slices.SortFunc(clients, largestFirst)
	for _, c := range clients {
		if total <= limit {
			return
		}
		total -= c.bytes
		srv.evicted.Add(1)
		srv.log.Warn("maxmemory-clients exceeded; closed the client that uses the most memory",
			"code", "client-memory-limit", "client", c.remote, "bytes", c.bytes)
		c.abort()
	}
}
