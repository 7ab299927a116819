package partitions

import (
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/routing/broadcastlock"
	"github.com/millrace-io/millrace/server/routing/topics"
)

// maxBacklog limits the bytes of requests that wait to be proposed. Above it, sessions are paused until the backlog has halved.
const maxBacklog = 64 << 20

func (s *Set) openRouter() {
	o := routing.Options{Solo: s.Solo, IsFull: s.full, Flush: s.flush, HasPacks: &s.Packer.Active, Prefetch: s.Packer.Prefetch, Cursors: func() keyspace.Cursors {
		lowest, _ := s.Levels()
		return commands.CursorsAt(lowest, s.o.Cluster == nil)
	}}
	o.Modes = routing.Modes{Current: &s.Modes.routed}
	o.TwoPhase = s.Broadcasts
	s.CrossSlotUse.Modes = o.Modes
	if s.o.Cluster != nil {
		o.Routes, o.Full, o.Rounds = s.Layout.routes, &s.Layout.refusing, s.rounds
		o.CrossSlotUse, o.Moving, o.Leads = &s.CrossSlotUse, s.Layout.movingSlots, s.leads
		o.HasLeader = topicsNode{s}.HasLeader
		o.Lock = broadcastlock.New(s.o.RPC, s.o.Cluster.UpNodes).Acquire
		s.ClusterRouter = routing.NewClusterRouter(o)
		s.broadcaster.Broadcaster = s.ClusterRouter
		s.Router = topics.NewRouter(s.ClusterRouter, s.o.Table, topicsNode{s})
		return
	}
	for _, pt := range s.All() {
		o.Partitions = append(o.Partitions, pt.Partition)
	}
	o.Lock = localLock()
	router := routing.New(o)
	s.broadcaster.Broadcaster, _ = router.(routing.Broadcaster)
	s.Router = topics.NewRouter(router, s.o.Table, topicsNode{s})
}

// backlog is the size of all requests that wait to be proposed.
func (s *Set) backlog() (bytes int64) {
	for _, pt := range s.All() {
		bytes += pt.Backlog()
	}
	for _, a := range s.Forwarder.Clients() {
		bytes += a.Backlog()
	}
	return bytes
}

// full reports whether sessions must be paused for backpressure. If so, flush resumes them later.
func (s *Set) full() bool {
	if s.backlog() <= maxBacklog {
		return false
	}
	s.held.Store(true)
	return true
}

// flush sends the completed replies to clients. It also resumes paused sessions once the backlog is below half of maxBacklog.
func (s *Set) flush() {
	s.front.Flush()
	if s.held.Load() && s.backlog() < maxBacklog/2 {
		s.held.Store(false)
		s.front.Resumed()
	}
}

// AfterAll calls done once all previously submitted requests have their replies. It detects this by submitting an empty transaction to
// each partition.
func (s *Set) AfterAll(done func()) {
	if router := s.broadcaster.Broadcaster; router != nil && router.Broadcasting() && !s.Broadcasts.Stopped() {
		time.AfterFunc(time.Millisecond, func() { s.AfterAll(done) })
		return
	}
	last, all, clients := &lastFilled{done: done}, s.Serving(), s.Forwarder.Clients()
	last.open.Store(int64(len(all) + len(clients)))
	empty := func() *replication.Request {
		return replication.Barrier(replication.Read, last)
	}
	for _, pt := range all {
		pt.Submit([]*replication.Request{empty()})
	}
	for _, a := range clients {
		a.Submit([]*replication.Request{empty()})
	}
}

// lastFilled receives the replies to several requests, and calls done after the last reply.
type lastFilled struct {
	open atomic.Int64
	done func()
}

// Fill implements replication.Replier.
func (l *lastFilled) Fill(replication.Outcome, []byte) {
	if l.open.Add(-1) == 0 {
		l.done()
	}
}
