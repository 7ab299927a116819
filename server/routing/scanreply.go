package routing

import (
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// scanReply is the replier of a SCAN. At the end of a partition it continues with the next one, within the same call, until it has
// COUNT keys. A cursor is a position in the order of all keys, which sorts by slot first. So a cursor never becomes invalid, and the
// guarantees of SCAN hold across partitions.
type scanReply struct {
	Relay
	router *slotRouter
	req    replication.Request // the original request
	slot   uint16              // the slot at which the scan of the current partition starts
	end    uint16              // the end (exclusive) of that partition's slots
	count  int
	page   commands.ScanPage
	again  bool
}

// routeScan routes a SCAN by its cursor. It rejects SCAN in a transaction, which runs in one partition and so could not continue with
// the next.
func (r *slotRouter) routeScan(t *table, q *replication.Request) error {
	if q.InExec {
		return commands.ErrCrossSlot
	}
	s := &scanReply{Relay: Relay{q.To}, router: r, page: commands.ScanPage{Cursors: r.Cursors()}}
	s.slot, s.count = s.page.From(q.Args)
	s.req = *q
	if first, ok := s.firstFrom(t, s.slot); ok && first != s.slot {
		s.slot, q.Args = first, s.page.ArgsAt(q.Args, first)
	}
	s.aim(t, q)
	return nil
}

// firstFrom returns the first slot at or after slot that the scan covers.
func (s *scanReply) firstFrom(t *table, slot uint16) (first uint16, ok bool) {
	for _, p := range s.router.scanned(&s.req, t.routes) {
		if p.End > slot {
			return max(p.First, slot), true
		}
	}
	return 0, false
}

// aim routes q to the partition that owns s.slot, with s as its replier.
func (s *scanReply) aim(t *table, q *replication.Request) {
	at := t.ofSlot(s.slot)
	at.assign(q)
	q.To, s.end = s, at.End
}

// Fill implements replication.Replier.
func (s *scanReply) Fill(o replication.Outcome, reply []byte) {
	if !s.page.Add(reply) {
		s.To.Fill(o, reply)
		return
	}
	next, more := s.firstFrom(s.router.table.Load(), s.end)
	if s.page.Cursor == 0 && more {
		if s.page.Count < s.count {
			s.resumeAt(next)
			return
		}
		s.page.ResumeAt(next)
	}
	s.To.Fill(replication.Ran, s.page.Reply())
}

func (s *scanReply) resumeAt(slot uint16) {
	s.slot, s.again = slot, true
	q := s.req
	q.Args = s.page.ArgsAt(s.req.Args, slot)
	s.aim(s.router.table.Load(), &q)
	s.router.Submit([]*replication.Request{&q})
}

// Took implements Timed. All parts count as one call.
func (s *scanReply) Took(d time.Duration, again bool) { s.Relay.Took(d, again || s.again) }
