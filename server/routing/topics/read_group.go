package topics

import (
	"cmp"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/server/routing/topics/plan"
	"github.com/millrace-io/millrace/streams"
)

// downAfter is how long an XREADGROUP that has found nothing waits for the partitions that it needs. It equals the time that requests wait
// for a leader.
const downAfter = 10 * time.Second

// minFullReads is after how many full reads a consumer expects a backlog in every partition, and reads
// without a goroutine.
const minFullReads = 32

// groupRead is an XREADGROUP. If its shards are in several partitions, it first probes them without changing anything (probe.go), and
// then divides COUNT among those that have entries.
type groupRead struct {
	*reading
	// With EXCLUSIVE, a shard delivers a decisive attempt only if no other request can add entries:
	// see commands/topic_isolation.go. If isolates is set, the first request runs alone.
	isolates bool
}

// share is the part of a source that is in one partition.
type share struct {
	*source
	plan.Piece
}

func (src *source) readsHistory() bool {
	return string(src.id) != ">" && parseID(src.id) != streams.MaxID
}

func newGroupRead(r *reading) *groupRead {
	for _, src := range r.sources {
		if src.topic != nil && !src.readsHistory() {
			src.reader = src.topic.readers.of(r.Group, r.Consumer, r.Types)
		}
	}
	return &groupRead{reading: r}
}

// planGroupRead handles a read of new entries from one topic, if one request is likely to be enough.
func planGroupRead(c *call) (*scatter, error) {
	r, err := newReading(c)
	if err != nil || len(r.sources) > 1 || r.sources[0].readsHistory() {
		return nil, err
	}
	g, src := newGroupRead(r), r.sources[0]
	pieces, limit := g.piecesOf(src), r.room(src)
	at, whole := share{src, pieces[0]}, len(pieces) == 1
	if !whole {
		// A second round is possible only with BLOCK, which makes later commands of the connection wait.
		if !r.Block || c.isEnclosed() || src.reader.fullReads.Load() < minFullReads || c.router.health.recentlySlow() {
			return nil, nil
		}
		at.Piece = pieces[src.reader.pick(pieces, limit)]
		if !c.router.hasLeader(at.Partition) {
			return nil, nil
		}
	}
	s := only(g.requestFor(at, limit, r.Block && whole))
	if !whole {
		s.before = src.reader.announcements(r, src.topic)
	}
	fallShort := func(err error) {
		src.reader.countRead(false)
		if !whole && !isFatal(err) {
			s.rest = func(*call) (merge.Value, error) { return r.result(g.readNew()) }
		}
	}
	s.failed = fallShort
	s.merge = func([]merge.Value) merge.Value {
		g.collect(at, s.parts[0], limit, true)
		if r.room(src) != 0 {
			fallShort(nil)
		}
		return r.reply()
	}
	return s, nil
}

func (g *groupRead) requestFor(s share, limit int64, block bool) *part {
	router, t := g.call.router, s.topic
	p := g.request(s.source, [][]byte{s.key}, limit, block)
	p.pinned = true
	if t != nil {
		p.req.Op = router.table.Routed(commands.SpanRead)
		p.req.Args = slices.Replace(p.req.Args, 0, 1, []byte(commands.SpanRead), t.keys[s.First], t.keys[s.Last])
		p.valid = func() bool { return router.layout(t).IsWhole(s.Span, t.Shards) } // the first shard and the waiters stand for the partition
	}
	return p
}

// deliveryOf parses the reply to a request of requestFor.
func deliveryOf(p *part) merge.Delivery {
	if p.is(commands.SpanRead) {
		return p.reply.SpanRead()
	}
	d := p.reply.Streams()
	d.Exclusive = true // it may be
	return d
}

// collect adds the entries in the reply to a request. It reports whether the share may have more.
func (g *groupRead) collect(s share, p *part, limit int64, alone bool) (more bool) {
	d := deliveryOf(p)
	if s.entries == nil {
		s.entries = d.Entries
	} else {
		s.entries = append(s.entries, d.Entries...)
	}
	if s.reader == nil {
		return false
	}
	if len(d.Entries) > 0 {
		s.backlog = d.Backlog
	}
	s.reader.record(s.Partition, &d, limit, alone)
	if d.Decisive {
		s.closed = alone && len(s.entries) > 0
		g.isolates = true
		s.reader.isolates.Store(true)
	}
	return d.Entries.Len() == limit || d.Decisive && !alone && len(s.entries) == 0
}

func readGroup(c *call) (merge.Value, error) {
	r, err := newReading(c)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(r.sources, (*source).readsHistory) {
		r.Block = false
		if err := r.checkGroups(); err != nil {
			return nil, err
		}
	}
	err = newGroupRead(r).readNew()
	for _, src := range r.sources {
		switch {
		case err != nil || !src.readsHistory() || r.room(src) == 0:
			continue
		case src.topic == nil:
			err = r.readPlain(src)
		default:
			err = readHistory(r, src)
		}
		src.listed = err == nil
	}
	return r.result(err)
}

// checkGroups returns an error if one of several sources lacks the group. Reads of pending entries
// are not probed, so without it the earlier sources would have changed by the time that one fails.
func (r *reading) checkGroups() error {
	if len(r.sources) == 1 {
		return nil
	}
	for _, src := range r.sources {
		key := src.key
		if src.topic != nil {
			key = src.topic.keys[0]
		}
		_, err := r.call.one(r.call.command(src.topic, "xpending", key, r.Group, "-", "+", "0"))
		if isFatal(err) {
			return asGroupRead(err)
		}
	}
	return nil
}

// result prefers entries that were delivered to an error.
func (r *reading) result(err error) (merge.Value, error) {
	if err != nil && r.count() == 0 {
		return nil, err
	}
	return r.reply(), nil
}

// piecesOf returns where a source is read with >.
func (g *groupRead) piecesOf(src *source) []plan.Piece {
	switch router := g.call.router; {
	case src.readsHistory():
		return nil
	case src.topic == nil:
		return []plan.Piece{{Partition: router.partitionOfKey(src.key)}}
	default:
		return router.layout(src.topic).Split(src.topic.All())
	}
}

func (g *groupRead) shares() (all []share) {
	for _, src := range g.sources {
		for _, piece := range g.piecesOf(src) {
			all = append(all, share{src, piece})
		}
	}
	return all
}

func (g *groupRead) readNew() error {
	if !slices.ContainsFunc(g.sources, func(src *source) bool { return !src.readsHistory() }) {
		return nil
	}
	if len(g.sources) > 1 {
		_, err := g.probeAndConsume()
		return err
	}
	src := g.sources[0]
	if src.reader.fullReads.Load() > 0 {
		if err := g.consumeUnprobed(src); isFatal(err) || g.room(src) == 0 {
			src.reader.countRead(err == nil)
			return err
		}
	}
	src.reader.countRead(false)
	waited, err := g.probeAndConsume()
	src.reader.countRead(!waited && g.room(src) == 0)
	return err
}

// consumeUnprobed reads the partition whose turn it is, which probably has entries.
func (g *groupRead) consumeUnprobed(src *source) error {
	router := g.call.router
	pieces := slices.DeleteFunc(g.piecesOf(src), func(p plan.Piece) bool {
		return router.health.isSlow(p.Partition) || !router.hasLeader(p.Partition)
	})
	if len(pieces) == 0 {
		return nil
	}
	g.announce()
	_, err := g.deliver(src, pieces, g.pickOne(src, pieces))
	return err
}

func (g *groupRead) announce() {
	for _, src := range g.sources {
		if src.reader != nil {
			_ = g.call.submit(src.reader.announcements(g.reading, src.topic)...) // they are repeated
		}
	}
}

// isFatal reports whether an error of one partition ends the read.
func isFatal(err error) bool {
	return err != nil && err != errMoved && causeOf(err) != unavailable
}

// probeAndConsume returns once it has entries, or the read must end without. Workers take a null reply without BLOCK for an empty
// queue, so such a read also waits while a partition is silent.
func (g *groupRead) probeAndConsume() (waited bool, err error) {
	block, patience, heard := g.Block && g.count() == 0, slowAfter, time.Now()
	for first := true; ; first = false {
		p := &probe{groupRead: g, patience: patience}
		err := p.run(block)
		if p.delivered || isFatal(err) {
			return p.delivered, err
		}
		if first || !g.call.isEnded() { // a client that has closed its side still gets what needed no wait
			failed := g.consume(p.ready)
			if isFatal(failed) {
				return false, failed
			}
			err = cmp.Or(err, failed)
		}
		complete := err == nil && p.silent == 0
		if g.count() > 0 || !g.call.mayWait() || complete && !g.Block {
			return false, nil
		}
		if complete || g.Block && p.silent < len(p.shares) {
			heard = time.Now()
		}
		if time.Since(heard) > downAfter {
			return false, p.timedOut(err)
		}
		if p.silent > 0 {
			patience = min(2*patience, downAfter/4)
		}
		block = g.Block || p.silent > 0
	}
}

// consume makes shares deliver entries.
func (g *groupRead) consume(shares []share) (err error) {
	if len(shares) > 0 {
		g.announce()
	}
	for _, src := range g.sources {
		var pieces []plan.Piece
		for _, s := range shares {
			if s.source == src {
				pieces = append(pieces, s.Piece)
			}
		}
		for len(pieces) > 0 && g.room(src) != 0 && !isFatal(err) {
			var failed error
			pieces, failed = g.deliver(src, pieces, g.divide(src, pieces))
			err = cmp.Or(failed, err)
		}
	}
	return err
}

// divide returns how many entries each piece may deliver in the next round.
func (g *groupRead) divide(src *source, pieces []plan.Piece) []int64 {
	if src.reader == nil {
		return []int64{g.room(src)}
	}
	g.isolates = g.isolates || src.reader.isolates.Swap(false)
	if g.MaxSize != commands.Unlimited || g.isolates && len(src.entries) == 0 {
		return g.pickOne(src, pieces)
	}
	return src.reader.divide(pieces, g.room(src))
}

// pickOne is like divide, but chooses one piece.
func (g *groupRead) pickOne(src *source, pieces []plan.Piece) []int64 {
	limits, room := make([]int64, len(pieces)), g.room(src)
	if len(src.entries) > 0 { // only the first request of a read takes a turn
		limits[0] = room
	} else {
		limits[src.reader.pick(pieces, room)] = room
	}
	return limits
}

// deliver reads the pieces of a source concurrently, up to their limits. It returns those that may have more.
func (g *groupRead) deliver(src *source, pieces []plan.Piece, limits []int64) (more []plan.Piece, err error) {
	var parts []*part
	var asked []int
	for i, piece := range pieces {
		if limits[i] == 0 {
			more = append(more, piece)
		} else {
			parts, asked = append(parts, g.requestFor(share{src, piece}, limits[i], false)), append(asked, i)
		}
	}
	alone := len(parts) == 1 && len(src.entries) == 0
	for _, p := range parts {
		if src.topic != nil && !alone {
			p.follow(src.topic)
		}
	}
	if err := g.call.await(parts...); err != nil {
		return nil, err
	}
	for n, i := range asked {
		if f := parts[n].err; f != nil {
			g.call.router.health.set(pieces[i].Partition, f.cause == unavailable || f.outcome == replication.Uncertain)
			if !isFatal(err) {
				err = f
			}
		} else if g.collect(share{src, pieces[i]}, parts[n], limits[i], alone) {
			more = append(more, pieces[i])
		}
	}
	return more, err
}
