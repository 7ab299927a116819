package resp

import (
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
)

// CommandStats counts a command's calls by result.
type CommandStats struct {
	Calls    atomic.Uint64 // calls that ran
	Failed   atomic.Uint64 // calls that ran and returned an error
	Rejected atomic.Uint64 // calls rejected before running
	// took is the latency histogram, or nil before the first call. Other goroutines than the session's may write to it on every call.
	took atomic.Pointer[Histogram]
}

// ran records the execution time of a call. again is true if the call was rerun after blocking.
func (st *CommandStats) ran(d time.Duration, again bool) {
	h := st.took.Load()
	if h == nil {
		h = new(Histogram)
		if !st.took.CompareAndSwap(nil, h) {
			h = st.took.Load()
		}
	}
	switch {
	case h == nil: // the statistics were just reset
	case again:
		h.Extend(d)
	default:
		h.Add(d)
	}
}

// ownerStats holds the counters of one event loop, or of all redcon connections. Separate counters keep loops from contending for
// cache lines.
type ownerStats struct {
	Commands, NetIn, NetOut atomic.Uint64
	Reads, Writes, Rounds   atomic.Uint64
	OutputLimit, QueryLimit atomic.Uint64

	commands map[*commands.Command]*CommandStats // immutable
}

// newOwnerStats creates and registers the counters for an event loop or for the redcon frontend. It is called only before Run.
func (srv *Server) newOwnerStats() *ownerStats {
	h := newOwnerStats(srv.table)
	srv.owners = append(srv.owners, h)
	return h
}

func newOwnerStats(t *commands.Table) *ownerStats {
	h := &ownerStats{commands: make(map[*commands.Command]*CommandStats)}
	eachCommand(t, func(c *commands.Command) { h.commands[c] = new(CommandStats) })
	return h
}

// commandStats returns the counters of a command. It caches the last result, because pipelines repeat commands.
func (s *Session) commandStats(c *commands.Command) *CommandStats {
	if s.cachedCommand != c {
		s.cachedCommand, s.cachedStats = c, s.stats.commands[c]
	}
	return s.cachedStats
}

// Traffic returns the traffic counters, except for denials and recent rates, which the server does not know.
func (srv *Server) Traffic() stats.Traffic {
	t := stats.Traffic{
		ConnectionsReceived: srv.received.Load(),
		ConnectionsRejected: srv.rejected.Load(),
		Evicted:             srv.evicted.Load(),
		Handshakes:          srv.handshakes.done.Load(),
		HandshakesFailed:    srv.handshakes.failed.Load(),
		ErrorReplies:        srv.errors.total.Load(),
	}
	for _, h := range srv.owners {
		t.Commands += h.Commands.Load()
		t.NetIn += h.NetIn.Load()
		t.NetOut += h.NetOut.Load()
		t.Reads += h.Reads.Load()
		t.Writes += h.Writes.Load()
		t.Rounds += h.Rounds.Load()
		t.OutputLimitDisconnections += h.OutputLimit.Load()
		t.QueryBufferDisconnections += h.QueryLimit.Load()
	}
	return t
}

// ClientStats returns client statistics by iterating over all clients. Blocked counts only the clients postponed by a pause.
func (srv *Server) ClientStats() stats.Clients {
	c := stats.Clients{Connected: srv.Clients(), Blocked: srv.Postponed()}
	for _, s := range srv.clients.all() {
		s.mu.Lock()
		if n := len(s.watches.keys); n > 0 {
			c.Watching++
			c.WatchedKeys += n
		}
		unsent := s.replies.unsent()
		c.QueryBytesMax = max(c.QueryBytesMax, s.info.buffered)
		c.ReplyBytesMax = max(c.ReplyBytesMax, unsent)
		c.Bytes += s.memoryLocked()
		s.mu.Unlock()
	}
	return c
}

// Commands returns statistics for the commands and subcommands that were called, in table order.
func (srv *Server) Commands() (called []stats.Command) {
	eachCommand(srv.table, func(c *commands.Command) {
		var n stats.Command
		for _, h := range srv.owners {
			st := h.commands[c]
			n.Calls += st.Calls.Load()
			n.Failed += st.Failed.Load()
			n.Rejected += st.Rejected.Load()
			if took := st.took.Load(); took != nil {
				n.Took += took.Total()
			}
		}
		if n.Calls+n.Rejected > 0 {
			n.Name = c.FullName()
			called = append(called, n)
		}
	})
	return called
}

// Latencies returns the latency percentiles of all commands that ran, in table order.
func (srv *Server) Latencies(percents []float64) (all []stats.Latency) {
	eachCommand(srv.table, func(c *commands.Command) {
		took := srv.Latency(c)
		if took == nil {
			return
		}
		l := stats.Latency{Command: c.FullName()}
		for _, p := range percents {
			l.Percentiles = append(l.Percentiles, stats.Percentile{Percent: p, Took: took.Percentile(p)})
		}
		all = append(all, l)
	})
	return all
}

// eachCommand calls fn for every command and subcommand, in table order.
func eachCommand(t *commands.Table, fn func(*commands.Command)) {
	for _, c := range t.Commands() {
		fn(c)
		for _, sub := range c.Sub {
			fn(sub)
		}
	}
}

// Latency returns a command's latency histogram, or nil if the command was never called.
func (srv *Server) Latency(c *commands.Command) *Histogram {
	var all *Histogram
	for _, h := range srv.owners {
		took := h.commands[c].took.Load()
		if took == nil {
			continue
		}
		if all == nil {
			all = new(Histogram)
		}
		all.merge(took)
	}
	return all
}

// ResetStats implements CONFIG RESETSTAT by zeroing all counters.
func (srv *Server) ResetStats() {
	srv.received.Store(0)
	srv.rejected.Store(0)
	srv.evicted.Store(0)
	srv.handshakes.done.Store(0)
	srv.handshakes.failed.Store(0)
	srv.errors.reset()
	for _, h := range srv.owners {
		for _, c := range []*atomic.Uint64{&h.Commands, &h.NetIn, &h.NetOut, &h.Reads, &h.Writes, &h.Rounds, &h.OutputLimit, &h.QueryLimit} {
			c.Store(0)
		}
		for _, c := range h.commands {
			c.Calls.Store(0)
			c.Failed.Store(0)
			c.Rejected.Store(0)
			c.took.Store(nil)
		}
	}
}
