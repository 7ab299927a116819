package streams

import "fmt"

// A Tombstone is a deleted entry whose bytes are still in its chunk, and so reach snapshots and packs.
type Tombstone struct {
	ID       ID
	From, To ID  // a range that contains the chunk, even after further appends
	Bytes    int // the size of the chunk
}

// EachTombstone calls fn for the tombstones of the chunks that are not packed, in ID order.
func EachTombstone(s *Stream, fn func(Tombstone)) {
	s.scanSealed(func(c sealedChunk) bool {
		c.eachTombstone(c.last, fn)
		return true
	})
	s.tail.eachTombstone(MaxID, fn)
}

func (c *chunk) eachTombstone(to ID, fn func(Tombstone)) {
	if c.live == c.count {
		return
	}
	for i, off := 0, 0; off < len(c.buf); i++ {
		e := c.entryAt(off)
		if c.isDead(i) {
			fn(Tombstone{ID: e.id, From: c.first, To: to, Bytes: len(c.buf)})
		}
		off = e.end
	}
}

// HasTombstones reports whether a pack, given its IDs half, holds entries that were deleted before it was created.
func HasTombstones(ids []byte) (bool, error) {
	if !IsShared(ids) {
		return chunksHaveTombstones(ids)
	}
	for d := (decoder{buf: ids, off: 1}); d.off < len(ids); {
		d.uvarint() // the size of the block's entries
		chunks := d.bytes(d.uvarint())
		if d.failed {
			return false, fmt.Errorf("%w: a block reaches beyond the pack", ErrCorrupt)
		}
		if found, err := chunksHaveTombstones(chunks); found || err != nil {
			return found, err
		}
	}
	return false, nil
}

func chunksHaveTombstones(b []byte) (bool, error) {
	for d := (decoder{buf: b}); d.off < len(b); {
		c, err := decodeBlock(d.bytes(d.uvarint()))
		if err != nil || c.live < c.count {
			return err == nil, err
		}
	}
	return false, nil
}
