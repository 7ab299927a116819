package streams

import (
	"math"
	"slices"
)

// TrimPacks is the first part of Stream.Trim: it ends after the last pack. It returns what remains to
// be trimmed, and the highest ID that it has removed, which may be that of a deleted entry, or 0-0.
func TrimPacks(s *Stream, t Trim, lim Limits) (rest Trim, last ID) {
	if s.packs == nil || t.Kind == TrimNone {
		return t, last
	}
	before, limit := s.length, t.limit(lim)
	last, more := trimPacked(s, t, limit)
	if s.length < before {
		s.findFirst()
	}
	left := limit - (before - s.length)
	if !more || t.Approx && left == 0 {
		return Trim{}, last
	}
	t.Limit = int64(min(left, math.MaxInt64))
	return t, last
}

// trimPacked applies a trim up to the stream's last pack. It drops whole packs based on their counters, and loads only the pack in
// which the trim ends. more is true if the trim must continue with the sealed chunks.
func trimPacked(s *Stream, t Trim, limit uint64) (last ID, more bool) {
	if !t.Approx {
		limit = math.MaxUint64
	}
	before, packs := s.length, s.Packed().Packs
	removes := func(live uint64, bytes int64, last ID) bool {
		return before-s.length+live <= limit && t.removesAll(s, live, bytes, last)
	}
	defer func() {
		if s.Packed().Packs < packs {
			prefetchTrim(s, MinID)
		}
	}()
	for s.packs != nil {
		if page := headPage(s); page != nil && removes(uint64(page.entries), page.bytes, page.last) {
			s.packs.removeOlder(page)
			s.packs.count(page.refTotals, -1)
			s.length -= uint64(page.entries)
			last = page.last
			continue
		}
		p, packed := headPack(s)
		if packed && removes(uint64(p.live), p.bytes, p.last) {
			s.removePack(&p)
			s.length -= uint64(p.live)
			last = p.last
			continue
		}
		if packed && (t.spares(&p, s.length, limit) || !t.enters(&p, s.length, s.EntryBytes())) {
			return last, false
		}
		if packed && !t.Approx && p.pack.shared {
			if id, ok := trimWithinChunk(s, &p, t); ok {
				return id, false
			}
		}
		w := s.walkIDs()
		c := w.first()
		if !removes(uint64(c.live), c.entryBytes(), c.last) {
			if !t.Approx {
				s.trimChunk(c, t, MaxID, nil, func(id ID) bool {
					last = id
					return true
				})
			}
			return last, false
		}
		s.length -= uint64(c.live)
		last = c.last
		s.modify(c, func(c *chunk) { c.markDeletedIf(func(int) bool { return true }) })
	}
	return last, true
}

// trimWithinChunk applies an exact trim that ends in the first chunk of the head block, or else returns false. It is a shortcut for
// XADD with MAXLEN, which removes one entry: modifyPacked would visit the whole chunk four times.
func trimWithinChunk(s *Stream, head *packRef, t Trim) (last ID, ok bool) {
	o := s.loadPack(head.target(), PackIDs)
	at := o.chunkFrom(head.first)
	if at == len(o.chunks) {
		return last, false
	}
	c, r, length, others := &o.chunks[at], *head, s.length, s.EntryBytes()-head.bytes
	r.removed = slices.Clone(r.removed)
	for i, off := 0, 0; off < len(c.buf); i++ {
		e := c.entryAt(off)
		off = e.end
		if e.id.Less(r.firstLive) || c.isDead(i) || r.anyRemoved(o.starts[at]+i, 1) {
			continue
		}
		if !t.removes(e.id, length, others+r.bytes) {
			r.firstLive, s.length = e.id, length
			s.packs.update(head, &r)
			return last, true
		}
		r.setRemoved(o.starts[at] + i)
		r.bytes -= int64(c.sizeOf(e))
		r.live--
		length--
		last = e.id
	}
	return last, false
}

// headPage returns the first page of pack references, unless it is the only one, or there are sealed chunks among or before its packs.
func headPage(s *Stream) *olderPage {
	if _, page := s.packs.pageFor(MinID); page != nil && onlyPackedUpTo(s, page.last) {
		return page
	}
	return nil
}

// spares reports whether the trim leaves a block for a later trim to remove whole. That keeps at most 1 % more entries.
func (t Trim) spares(p *packRef, length, limit uint64) bool {
	return t.Approx && t.WholeBlocks && p.pack.shared && uint64(p.live) <= min(length/100, limit/2)
}

// enters reports whether a trim that does not remove all of a pack may remove a part. The pack is the head of a stream of the given
// length and size.
func (t Trim) enters(p *packRef, length uint64, bytes int64) bool {
	indivisible := t.Approx && p.chunks == 1 && p.pack.shared
	return !indivisible && t.removes(p.firstLive, length, bytes)
}

// LoadForTrim loads the IDs of the pack in which a trim would end, and changes nothing.
func (s *Stream) LoadForTrim(t Trim) {
	if s.packs == nil || t.Kind == TrimNone {
		return
	}
	var gone Part
	removes := func(totals refTotals, last ID) bool {
		all := t.removesAll(s, gone.Entries+uint64(totals.entries), gone.Bytes+totals.bytes, last)
		if all {
			gone.add(totals.part())
		}
		return all
	}
	s.packs.scan(MinID, func(page pageItem) bool { return removes(page.refTotals, page.last) }, func(p packRef) bool {
		if removes(p.totals(), p.last) {
			return true
		}
		if t.enters(&p, s.length-gone.Entries, s.EntryBytes()-gone.Bytes) {
			s.loadPack(p.target(), PackIDs)
		}
		return false
	})
}

// removesAll reports whether the trim removes an entire prefix of s, given the prefix's entry count, size and last ID.
func (t Trim) removesAll(s *Stream, live uint64, bytes int64, last ID) bool {
	switch {
	case t.keeps(last):
		return false
	case t.Kind == TrimMaxLen:
		return s.length-live >= t.MaxLen
	case t.Kind == TrimMaxBytes:
		return s.EntryBytes()-bytes >= t.MaxBytes
	}
	return last.Less(t.MinID)
}
