package resp

import (
	"cmp"
	"slices"
)

// Subscribers and monitors cannot be throttled, and each has its own copy of a message. So their backlogs
// together can exceed the node's memory long before any of them reaches its output limit.

const (
	// The memory is checked whenever messages of 1/checkShare of its limit have been queued.
	checkShare = 200
	// Clients are disconnected within 1/reserveShare of the limit.
	reserveShare = 16
	// A backlog counts twice. Once dropped, it stays in the heap until the next GC cycle, while the others grow.
	backlogWeight = 2
	// The backlogs may always take 1/backlogShare of the limit, so that clients that keep up stay connected
	// to a node that is full of data.
	backlogShare = 32
)

// countPushed is called after a message was queued for a client. The caller must hold no session's lock.
func (srv *Server) countPushed(bytes int) {
	if limit := srv.options.Memory.Max(); limit > 0 && srv.pushed.Add(int64(bytes)) >= limit/checkShare {
		srv.shedSubscribers()
	}
}

// shedSubscribers disconnects the subscribers and monitors with the largest backlogs, while these exceed
// their share of the free memory.
func (srv *Server) shedSubscribers() {
	srv.shedding.Lock()
	defer srv.shedding.Unlock()
	grew := srv.pushed.Swap(0) > 0
	limit := srv.options.Memory.Max()
	if limit == 0 {
		return
	}
	used, allowed := srv.options.Memory.Used(), limit-limit/reserveShare
	if used <= allowed && (!grew || used*backlogWeight <= allowed) {
		return
	}
	backlogs, total := srv.subscriberBacklogs()
	room := allowed - (used - total)
	excess := total - max(room/backlogWeight, limit/backlogShare)
	for _, b := range backlogs {
		if excess <= 0 {
			return
		}
		excess -= b.bytes
		srv.evicted.Add(1)
		srv.log.Warn("unread messages take too much memory; closed the subscriber with the largest backlog",
			"code", "client-backlog-evicted", "client", b.remote, "bytes", b.bytes)
		b.mu.Lock()
		b.replies.evict()
		b.unlockAndNotify()
		srv.Flush()
	}
}

// clientBytes is the memory of a client.
type clientBytes struct {
	*Session
	bytes int64
}

func largestFirst(a, b clientBytes) int { return cmp.Compare(b.bytes, a.bytes) }

// subscriberBacklogs returns the unsent bytes of the subscribers and monitors, largest first, and their sum.
func (srv *Server) subscriberBacklogs() (backlogs []clientBytes, total int64) {
	for _, s := range srv.clients.all() {
		s.mu.Lock()
		if bytes := int64(s.replies.unsent()); s.replies.listening && !s.replies.discards() && !s.info.noEvict && bytes > 0 {
			backlogs, total = append(backlogs, clientBytes{s, bytes}), total+bytes
		}
		s.mu.Unlock()
	}
	slices.SortFunc(backlogs, largestFirst)
	return backlogs, total
}
