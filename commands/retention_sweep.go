package commands

import (
	"math"
	"sort"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// A sweep removes the entries beyond a limit that lie between those that groups hold. It first removes
// the packs without a held entry, which needs no read, and then checks the remaining entries one by one.
// The leader loads their packs before it logs a step of maintenance.

// The bounds of a sweep in a normal step. The next step continues it.
const (
	maxRetainTrim    = 10_000 // entries removed one by one, roughly
	maxRetainChecked = 8192   // entries checked, roughly; from feature.BoundedSteps on
	maxRetainWhole   = 1024   // packs checked as a whole
	maxRetainLoaded  = 24     // packs read, in a step of any length: the leader loads only so many
	maxRetainAwaited = 1024   // packs read in a short stream, or by a command while the stream is full
)

// minInexact is the length from which a sweep may leave cold entries to a later step, rather than wait
// for the disk. In a shorter stream, packing changes no result.
const minInexact = 1000

func isLong(s *keyspace.StreamValue) bool { return s.Len() >= minInexact }

// maxPacksRead returns the bound of a sweep, on which a step and its prefetch must agree.
func maxPacksRead(far reach, long bool) int {
	if far == waitingForDisk || !long {
		return maxRetainAwaited
	}
	return maxRetainLoaded
}

// growingFor is how long after its last entry a stream counts as growing, in ms.
const growingFor = 100

// counting says whether the held entries of a sweep count toward MAXLEN and MAXBYTES.
type counting bool

const (
	heldAside   counting = false
	heldCounted counting = true
)

type sweep struct {
	trim     streams.Trim
	holders  Holders
	held     *holds
	upTo     streams.ID
	counting counting
	// isChecked is set if retentionMeetsLoss has covered the sweep.
	isChecked bool
}

func newSweep(s *keyspace.StreamValue, t streams.Trim, holders Holders, how counting) sweep {
	t.Approx, t.Limit = true, maxRetainTrim
	held := newHolds(s, holders.Include)
	return sweep{trim: t, holders: holders, held: held, upTo: held.examined, counting: how}
}

// ackedSweep returns the sweep of a stream with ACKED.
func ackedSweep(s *keyspace.StreamValue, t streams.Trim, level uint32) sweep {
	sw := newSweep(s, t, AllGroups, heldCounted)
	// XACK removes the entries that sub-queues deliver ahead of the last-delivered ID, if they exceed a limit by then.
	if !hasManyGroups(s, level) && !trimsAsFull(s, level) {
		sw.upTo, sw.isChecked = newStreamRefs(s).delivered, true
	}
	return sw
}

// part returns the range of the sweep from an ID on, without a bound.
func (sw sweep) part(from streams.ID) streams.TrimRange {
	return streams.TrimRange{From: from, UpTo: sw.upTo, MaxVisited: math.MaxUint64, KeepsNewest: sw.counting == heldAside}
}

// wholePacks excludes a pack that another group has partly read, so that its missed entries are counted exactly.
func (sw sweep) wholePacks(s *keyspace.StreamValue, length StepLength) streams.WholePacks {
	free := func(span streams.Span) bool {
		isPartlyRead := false
		s.EachGroup(func(_ string, g *groups.Group) bool {
			isPartlyRead = sw.holders.excludes(g) && !g.LastID().Less(span.First) && g.LastID().Less(span.Last)
			return !isPartlyRead
		})
		return !isPartlyRead && sw.held.hasNone(span)
	}
	return streams.WholePacks{Free: free, MaxVisited: length.limit(maxRetainWhole)}
}

// prefetch loads the packs that a step of maintenance will read.
func (sw sweep) prefetch(pr *Prefetcher, s *keyspace.StreamValue, from streams.ID, length StepLength) {
	part := sw.part(from)
	part.MaxPacks = maxPacksRead(everywhere, isLong(s))
	streams.LoadForTrimPart(pr.watched(s), sw.trim, part, sw.wholePacks(s, length))
}

// sweep runs this step's part of a sweep.
func (p *retentionPass) sweep(sw sweep) (removed swept) {
	c, s := p.c, p.s
	part := sw.part(streams.MinID)
	if !c.packs.lost.declared() { // retentionMeetsLoss has checked only a trim from the head
		part.From, part.MaxVisited = p.from, uint64(p.limit(maxRetainChecked))
	}

	if c.Level >= feature.WholePackSweeps && s.HasPacks() {
		removed.packs, part = p.sweepPacks(sw, part)
	}
	if !sw.isChecked && sweepMeetsLoss(c, s, sw.trim, part, sw.holders) {
		return removed
	}

	keepsIDs := !s.Retention().Acked
	removed.entries = p.trimPart(sw.trim, part, func(id streams.ID) bool {
		isFree := !sw.held.has(id)
		if isFree && keepsIDs {
			removed.ids = append(removed.ids, id)
		}
		return isFree
	})
	return removed
}

// sweepPacks removes whole packs. It returns them, and the part whose entries this step must still check.
func (p *retentionPass) sweepPacks(sw sweep, part streams.TrimRange) ([]streams.Span, streams.TrimRange) {
	c, s := p.c, p.s
	whole := s.TrimWholePacks(sw.trim, part, sw.wholePacks(s, p.length))
	if n := len(whole.Removed); n > 0 {
		recordTrimmed(c, s, whole.Removed[n-1].Last)
	}
	if c.packs.lost.declared() {
		return whole.Removed, part
	}

	part.MaxPacks = maxPacksRead(p.reach, p.long)
	beforeEnd, hasEnd := whole.End.Prev()
	switch {
	case p.reach == withoutDisk && p.long && s.HasPacks():
		part.From, _ = s.LastPacked().Next()
		part.KeepsNewest = true // older entries must go first
		retainSoon(c, s)
	case whole.Bounded:
		part.UpTo = topic.Lower(part.UpTo, beforeEnd)
		p.continueAt(whole.End)
	case hasEnd && p.long && p.followsProducers(sw):
		// The limit has moved since the leader loaded the pack in which it lay.
		part.UpTo = topic.Lower(part.UpTo, beforeEnd)
		retainSoon(c, s)
	}
	return whole.Removed, part
}

// followsProducers reports whether the end of a sweep is moving with new entries.
func (p *retentionPass) followsProducers(sw sweep) bool {
	last := p.s.LastID().Ms
	isGrowing := last <= uint64(p.c.Now) && uint64(p.c.Now)-last < growingFor
	return isGrowing && !p.full && sw.counting == heldAside && sw.trim.Kind != streams.TrimMinID
}

// swept is what a sweep has removed.
type swept struct {
	packs   []streams.Span
	entries uint64       // besides those of packs
	ids     []streams.ID // of these entries, in order; nil with ACKED
}

func (w swept) count() uint64 {
	n := w.entries
	for _, span := range w.packs {
		n += span.Entries
	}
	return n
}

// last returns the highest ID of packs and ids, or zero.
func (w swept) last() (id streams.ID) {
	if n := len(w.packs); n > 0 {
		id = w.packs[n-1].Last
	}
	if n := len(w.ids); n > 0 {
		id = topic.Higher(id, w.ids[n-1])
	}
	return id
}

// releaseFrom removes the entries from the groups other than the holders, which count them as missed.
func (w swept) releaseFrom(c *Call, s *keyspace.StreamValue, holders Holders) {
	if w.count() == 0 {
		return
	}
	countMissed(c, s, holders, w.unreadOf)

	others := newHolds(s, holders.excludes)
	var overtaken []streams.ID
	for _, id := range w.ids {
		if others.has(id) {
			overtaken = append(overtaken, id)
		}
	}
	for _, id := range overtaken {
		dropOvertaken(c, s, id, id)
	}
	for _, span := range w.packs {
		if !others.hasNone(span) {
			dropOvertaken(c, s, span.First, span.Last)
		}
	}
}

// unreadOf counts the removed entries that a group had not reached.
func (w swept) unreadOf(g *groups.Group) uint64 {
	read := sort.Search(len(w.ids), func(i int) bool { return g.LastID().Less(w.ids[i]) })
	n := uint64(len(w.ids) - read)
	for _, span := range w.packs {
		n += groups.UnreadOf(g, span)
	}
	return n
}

// dropOvertaken removes a range of entries that no holder has from the other groups.
func dropOvertaken(c *Call, s *keyspace.StreamValue, from, to streams.ID) {
	s.EachGroup(func(name string, g *groups.Group) bool {
		for id, some := firstPending(g, from, to); some; id, some = firstPending(g, id, to) {
			g = s.GroupForWrite([]byte(name))
			g.Ack(id)
			noteMissed(c, s, g, 1)
		}
		return true
	})
	forgetDeleted(c, s, from, to)
}
