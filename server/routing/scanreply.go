package routing

import (
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// scanReply is the replier of a SCAN. At the end of a partition it goes on with the next one,
// within the same call, until it has as many names as COUNT asked for. A cursor is a position in
// the order of all keys, which begins with their slots. So a cursor stays valid for ever, and what
// SCAN guarantees for each partition holds for the whole.
type scanReply struct {
	relay
	router *slotRouter
	req    replication.Request // as the session made it
	slot   uint16              // where the current part has begun
	end    uint16              // the slot behind those of its partition
	count  int
	page   commands.ScanPage
	again  bool
}

// routeScan routes a SCAN by its cursor. In a transaction SCAN is refused: a transaction runs in
// one partition, so SCAN could not go on to the next.
func (r *slotRouter) routeScan(t *table, q *replication.Request) error {
	if q.InExec {
		return commands.ErrCrossSlot
	}
	s := &scanReply{relay: relay{q.To}, router: r, page: commands.ScanPage{Cursors: r.Cursors()}}
	s.slot, s.count = s.page.From(q.Args)
	s.req = *q
	if first, ok := s.firstFrom(t, s.slot); ok && first != s.slot {
		s.slot, q.Args = first, s.page.ArgsAt(q.Args, first)
	}
	s.aim(t, q)
	return nil
}

// firstFrom returns the first slot from that one on that the scan covers.
func (s *scanReply) firstFrom(t *table, slot uint16) (first uint16, ok bool) {
	for _, p := range s.router.scanned(&s.req, t.places) {
		if p.End > slot {
			return max(p.First, slot), true
		}
	}
	return 0, false
}

// aim routes the current part.
func (s *scanReply) aim(t *table, q *replication.Request) {
	at := t.ofSlot(s.slot)
	at.take(q)
	q.To, s.end = s, at.End
}

// Fill implements replication.Replier.
func (s *scanReply) Fill(o replication.Outcome, reply []byte) {
	if !s.page.Add(reply) {
		s.to.Fill(o, reply)
		return
	}
	next, more := s.firstFrom(s.router.table.Load(), s.end)
	if s.page.Cursor == 0 && more {
		if s.page.Count < s.count {
			s.goOn(next)
			return
		}
		s.page.GoOnAt(next)
	}
	s.to.Fill(replication.Ran, s.page.Reply())
}

func (s *scanReply) goOn(slot uint16) {
	s.slot, s.again = slot, true
	q := s.req
	q.Args = s.page.ArgsAt(s.req.Args, slot)
	s.aim(s.router.table.Load(), &q)
	s.router.Submit([]*replication.Request{&q})
}

// Took implements Timed. All parts count as one call.
func (s *scanReply) Took(d time.Duration, again bool) { s.relay.Took(d, again || s.again) }
