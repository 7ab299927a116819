package streams

import (
	"cmp"
	"math"
	"sort"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// TrimKind selects the trimming strategy.
type TrimKind uint8

// The kinds of trimming.
const (
	TrimNone     TrimKind = iota // trims nothing
	TrimMaxLen                   // keeps the newest MaxLen entries
	TrimMinID                    // removes the entries below MinID
	TrimMaxBytes                 // keeps the newest entries that fit into MaxBytes (see EntryBytes); always exact
)

// Bounds of the default limit of approximate trimming, from Redis.
const (
	defaultTrimLimit = 10000
	maxTrimLimit     = 1000000
)

// A Trim specifies which entries to remove from the head of a stream.
type Trim struct {
	Kind   TrimKind
	MaxLen uint64
	MinID  ID

	MaxBytes int64

	// KeepFrom ends an exact trim before this ID, unless it is zero.
	KeepFrom ID

	// Approx removes only whole chunks, and never a chunk that contains an entry to be kept.
	Approx bool
	// WholeBlocks lets an approximate trim of a long stream stop before a cold block, so that it reads nothing.
	WholeBlocks bool

	// Limit bounds the number of entries that an approximate trim removes. 0 means no
	// bound. A negative Limit means the default, which depends on the limits of the chunks.
	Limit int64
}

// Trim removes entries from the head and returns their number. It does not change LastID, MaxDeletedID or EntriesAdded.
func (s *Stream) Trim(t Trim, lim Limits) (removed uint64) {
	removed, _ = TrimHead(s, t, lim)
	return removed
}

// TrimHead is Stream.Trim. It also returns the highest ID that it has removed, which may be that of
// a deleted entry, or 0-0.
func TrimHead(s *Stream, t Trim, lim Limits) (removed uint64, last ID) {
	before := s.length
	var lastPacked ID
	if s.packs != nil {
		t, lastPacked = TrimPacks(s, t, lim)
	}

	switch {
	case s.length == 0 || t.Kind == TrimNone:
		return before - s.length, lastPacked
	case t.Approx:
		last = s.trimChunks(t, t.limit(lim))
	case !t.KeepFrom.IsZero():
		last = s.trimUntilKept(t)
	case t.Kind == TrimMaxLen:
		last = s.trimToLen(t.MaxLen)
	case t.Kind == TrimMinID:
		last = s.trimToID(t.MinID)
	case t.Kind == TrimMaxBytes:
		last = s.trimToBytes(t.MaxBytes)
	}

	removed = before - s.length
	if removed > 0 {
		s.findFirst()
	}
	return removed, cmp.Or(last, lastPacked)
}

// limit returns how many entries an approximate trim may remove.
func (t Trim) limit(lim Limits) uint64 {
	switch {
	case t.Limit > 0:
		return uint64(t.Limit)
	case t.Limit == 0:
		return math.MaxUint64
	case lim.MaxEntries <= 0:
		return defaultTrimLimit
	}
	return 100 * uint64(min(lim.MaxEntries, maxTrimLimit/100))
}

// trimChunks removes whole chunks from the head as long as t allows it. Like the other kinds of
// trims below, it returns the last ID of TrimHead.
func (s *Stream) trimChunks(t Trim, limit uint64) (last ID) {
	chunks, removed := 0, uint64(0)
	for c := s.head(); c != nil; c = s.after(c) {
		live := uint64(c.live)
		if live > limit-removed || !t.covers(c, s.length-removed) {
			break
		}
		removed += live
		chunks++
	}
	return s.dropChunks(chunks)
}

// covers reports whether the trim removes all of chunk c, which must be the head of a stream of the given length.
func (t Trim) covers(c *chunk, length uint64) bool {
	if t.Kind == TrimMaxLen {
		return length-uint64(c.live) >= t.MaxLen
	}
	return c.last.Less(t.MinID)
}

// keeps reports whether KeepFrom protects an ID.
func (t Trim) keeps(id ID) bool { return !t.KeepFrom.IsZero() && !id.Less(t.KeepFrom) }

// trimUntilKept applies an exact trim of any kind. It visits each chunk that it removes.
func (s *Stream) trimUntilKept(t Trim) (last ID) {
	for s.length > 0 {
		c := s.head()
		if !t.removesAll(s, uint64(c.live), c.entryBytes(), c.last) {
			break
		}
		last = s.dropChunks(1)
	}
	bytes := s.EntryBytes()
	if s.length == 0 || !t.removes(s.head().firstLive(), s.length, bytes) {
		return last
	}
	return s.trimHead(func(e entry) bool {
		remove := t.removes(e.id, s.length, bytes)
		bytes -= int64(e.end - e.start)
		return remove
	})
}

// trimToLen keeps the newest maxLen entries.
func (s *Stream) trimToLen(maxLen uint64) (last ID) {
	if s.length <= maxLen {
		return last
	}
	last = s.dropChunks(s.chunksAbove(maxLen))
	if s.length > maxLen {
		last = s.trimHead(func(entry) bool { return s.length > maxLen })
	}
	return last
}

// chunksAbove returns the number of chunks at the head that contain none of the newest maxLen entries. It counts from the nearer end,
// so a trim to length 0 visits no chunk, and a small trim visits only the first chunks.
func (s *Stream) chunksAbove(maxLen uint64) (chunks int) {
	if excess := s.length - maxLen; excess < maxLen {
		s.scanSealed(func(c sealedChunk) bool {
			if uint64(c.live) > excess {
				return false
			}
			excess -= uint64(c.live)
			chunks++
			return true
		})
		return chunks // the last chunk is kept, because more entries are kept than removed
	}
	return s.Chunks() - s.chunksHolding(maxLen)
}

// chunksHolding returns the number of chunks that hold the newest n entries.
func (s *Stream) chunksHolding(n uint64) (chunks int) {
	if n == 0 {
		return 0
	}
	n -= min(n, uint64(s.tail.live))
	chunks = 1
	s.reverseSealed(func(c sealedChunk) bool {
		if n == 0 {
			return false
		}
		n -= min(n, uint64(c.live))
		chunks++
		return true
	})
	return chunks
}

// trimToID removes the entries below id.
func (s *Stream) trimToID(id ID) (last ID) {
	last = s.dropChunks(s.chunksBelow(id))
	if s.length > 0 && s.head().firstLive().Less(id) {
		last = s.trimHead(func(e entry) bool { return e.id.Less(id) })
	}
	return last
}

// trimToBytes keeps the newest entries whose total size is at most maxBytes.
func (s *Stream) trimToBytes(maxBytes int64) (last ID) {
	excess := s.EntryBytes() - maxBytes
	chunks := 0
	for c := s.head(); c != nil && c.entryBytes() <= excess; c = s.after(c) {
		excess -= c.entryBytes()
		chunks++
	}
	last = s.dropChunks(chunks)
	if excess > 0 && s.length > 0 {
		last = s.trimHead(func(e entry) bool {
			remove := excess > 0
			excess -= int64(e.end - e.start)
			return remove
		})
	}
	return last
}

// chunksBelow returns how many chunks have only IDs below id.
func (s *Stream) chunksBelow(id ID) int {
	chunks := sort.Search(s.numSealed(), func(i int) bool {
		c, _ := trees.Of(s.sealed).GetAt(i)
		return !c.last.Less(id)
	})
	if chunks == s.numSealed() && s.tail.last.Less(id) {
		chunks++
	}
	return chunks
}

// dropChunks drops the given number of chunks from the head, and returns their last ID, or 0-0. It
// visits either the dropped or the remaining chunks, whichever are fewer.
func (s *Stream) dropChunks(chunks int) (last ID) {
	sealed := s.numSealed()
	switch {
	case chunks == 0:
	case chunks > sealed:
		last = s.tail.last
		s.sealed, s.sealedSize, s.tail, s.length = nil, chunkSizes{}, chunk{}, 0
	case chunks <= sealed/2:
		for range chunks {
			c, _ := trees.Of(s.sealed).PopMin()
			s.length -= uint64(c.live)
			s.sealedSize.remove(c.chunk)
			last = c.last
		}
	default:
		c, _ := trees.Of(s.sealed).GetAt(chunks - 1)
		last = c.last
		s.keepSealed(chunks)
	}
	return last
}

// keepSealed moves the sealed chunks at index from and above into a new tree, and drops the others.
func (s *Stream) keepSealed(from int) {
	old := s.sealed
	s.sealed, s.sealedSize, s.length = nil, chunkSizes{}, uint64(s.tail.live)
	first, ok := trees.Of(old).GetAt(from)
	if !ok {
		return
	}
	s.sealed = newSealedTree()
	trees.Of(old).Ascend(first, func(c sealedChunk) bool {
		trees.Of(s.sealed).Load(c)
		s.length += uint64(c.live)
		s.sealedSize.add(c.chunk)
		return true
	})
}

// trimHead removes entries from the first chunk, in order, until more returns false. It calls more once for each live entry.
func (s *Stream) trimHead(more func(entry) bool) (last ID) {
	s.modify(s.head(), func(c *chunk) {
		for i, off := 0, 0; off < len(c.buf); i++ {
			e := c.entryAt(off)
			off = e.end
			if c.isDead(i) {
				continue
			}
			if !more(e) {
				return
			}
			c.markDeleted(e, i)
			s.length--
			last = e.id
		}
	})
	return last
}
