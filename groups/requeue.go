package groups

import "github.com/millrace-io/millrace/streams"

// RequeueUndelivered makes later steps requeue the pending entries that await their first attempt.
// The Rules must be upgraded.
func (r *Rules) RequeueUndelivered() { r.requeue.restart() }

// undelivered reports whether a pending entry has no state that Requeue would lose.
func (g *Group) undelivered(p Pending) bool {
	if p.Owner != NoOwner || p.Count > 0 || p.Due != 0 && !p.Waits() || g.rules != nil && g.rules.exempt(p.ID) {
		return false
	}
	if g.subs == nil {
		return true
	}
	_, flags, _ := g.subs.valueOf(p.ID)
	return flags&returned == 0
}

// requeueNext continues RequeueUndelivered with one entry.
func (st *Step) requeueNext() {
	next, ok := st.g.pel.byID.seek(new(idKey(st.r.requeue.from)))
	if !ok {
		st.r.requeue = rebuild{}
		return
	}
	p := next.pending()
	st.r.requeue.pass(p.ID)
	if !st.g.undelivered(p) {
		return
	}
	st.Budget -= costPending
	if st.DropsDeleted && st.deleted(p.ID) {
		st.g.Ack(p.ID)
		return
	}
	st.r.Requeue(p.ID)
}

// deleted reports whether an entry is known to have been deleted.
func (st *Step) deleted(id streams.ID) bool {
	if st.Stream.MaxDeletedID().Less(id) || st.Stream.Lost(id, streams.PackEntries) {
		return false
	}
	at := st.Host.Find(id)
	if at != nil {
		st.Budget -= at.PackedSize() / bytesFromDisk
	}
	return at == nil
}

// Requeue turns a pending entry into a new one: it counts as lag, and the last-delivered ID moves
// below it. No other entry is repeated. An entry that the filter might skip stays pending.
func (r *Rules) Requeue(id streams.ID) {
	g, ahead := r.g, &r.ahead
	rewound := g.last.Less(id)
	if id.IsZero() || ahead.has(id) || rewound && r.filter != nil {
		return
	}
	var of class
	if g.subs != nil {
		of, _, _ = g.subs.classOf(id)
	}
	if !rewound {
		ahead.floor = g.LastID()
		if !ahead.floor.Less(id) {
			ahead.floor = below(id)
		}
		r.addQueued(id, of)
		if g.subs != nil && !ahead.resort.awaits(id) {
			g.subs.schedule(g.subs.enqueue(id, of))
		}
	}
	g.Ack(id)
}

// below returns an ID shortly before id. Unlike ID.Prev, it avoids the highest sequence number,
// which clients with signed integers cannot parse.
func below(id streams.ID) streams.ID {
	if id.Seq == 0 {
		return streams.ID{Ms: id.Ms - 1}
	}
	return streams.ID{Ms: id.Ms, Seq: id.Seq - 1}
}
