package streams

// Watcher is notified when a stream accesses a pack.
type Watcher interface {
	// EntersPack is called before the stream reads a pack. waits is true if the pack is not in memory and must be loaded. EntersPack
	// may panic to prevent the load.
	EntersPack(p *Pack, half Half, waits bool)
	// Tolerates is called if the entries of a pack cannot be read. If it returns true, the cursor continues with the pack's IDs.
	Tolerates(*PackError) bool
}

// Watch sets the watcher of the stream's packs; w may be nil. begin selects what cursors load from a pack (IDs or full entries) until
// they are asked for names or values. Clones do not inherit the watcher.
func (s *Stream) Watch(w Watcher, begin Half) {
	if s.packs == nil {
		return
	}
	s.packs.watcher, s.packs.losses, s.packs.begin = w, nil, begin
	if losses, ok := w.(LossWatcher); ok && losses.HasLosses() {
		s.packs.losses = losses
	}
}

// Watched is like Watch, for read-only use: it returns a shallow copy of s with the watcher set. The copy is valid until s is
// modified.
func (s *Stream) Watched(w Watcher, begin Half) *Stream {
	if s.packs == nil {
		return s
	}
	c, packs := *s, *s.packs
	c.packs = &packs
	c.Watch(w, begin)
	return &c
}

// loadPack returns the IDs or the full entries of a pack, as half selects. It panics if the pack cannot be read.
func (s *Stream) loadPack(p *Pack, half Half) *Opened {
	o, err := s.tryLoadPack(p, half)
	if err != nil {
		panic(err)
	}
	return o
}

func (s *Stream) tryLoadPack(p *Pack, half Half) (*Opened, error) {
	o := p.inMemory(half)
	if s.packs != nil && s.packs.watcher != nil {
		s.packs.watcher.EntersPack(p, half, o == nil)
	}
	if o != nil {
		return o, nil
	}
	return p.Load(half)
}

// withEntries returns the full version of a chunk that was loaded with IDs only.
func (s *Stream) withEntries(ids *chunk) chunk {
	c := s.loadPack(ids.opened.pack, PackEntries).chunks[ids.index]
	c.dead, c.live, c.deadBytes = ids.dead, ids.live, ids.deadBytes
	return c
}

// A walk iterates over the chunks of a range, packed or not. It never loads a pack outside of the range.
type walk struct {
	stream   *Stream
	from, to ID // inclusive bounds
	half     Half
	reverse  bool
	crossed  uint8   // how many boundaries between packs the walk has crossed, up to 3
	unedited bool    // no entry was removed from the pack that the walk has opened last
	borrows  bool    // see Stream.Borrow
	previews bool    // see Stream.Preview
	held     *Opened // the pack that a borrowing walk has opened last
	scan     *scan   // nil unless Cursor.Scan was called
}

// walkIDs returns a walk over all chunks that loads only the IDs of packs.
func (s *Stream) walkIDs() walk { return walk{stream: s, to: MaxID, half: PackIDs} }

// first returns the chunk at which the walk begins, or nil. It may have no entry in the range.
func (w *walk) first() *chunk {
	if w.reverse {
		return w.backward(w.to, nil, nil)
	}
	return w.forward(w.from, nil, nil)
}

// next returns the chunk that follows c, or nil. If the callback whole is not nil, next passes it each pack that lies entirely within
// the range, and skips that pack without loading it. The walk ends if the callback returns false.
func (w *walk) next(c *chunk, whole func(packRef) bool) *chunk {
	s := w.stream
	switch {
	case s.packs == nil && w.reverse:
		return s.before(c)
	case s.packs == nil || c == &s.tail && !w.reverse:
		return s.after(c)
	case w.reverse:
		if id, ok := c.first.Prev(); ok {
			return w.backward(id, c, whole)
		}
		return nil
	case w.unedited && c.opened != nil && int(c.index)+1 < len(c.opened.chunks):
		return &c.opened.chunks[c.index+1]
	}
	if id, ok := c.last.Next(); ok {
		return w.forward(id, c, whole)
	}
	return nil
}

// forward returns the first chunk that ends at or above id, or else the tail or nil. prev is the previously visited chunk, or nil.
func (w *walk) forward(id ID, prev *chunk, whole func(packRef) bool) *chunk {
	s := w.stream
	c := s.floor(id)
	switch {
	case c == &s.tail:
		return c
	case c == nil:
		c = s.head()
	case c.last.Less(id):
		c = s.after(c)
	}
	if s.packs == nil {
		return c
	}
	s.packs.ascend(id, func(p packRef) bool {
		switch {
		case c != nil && c.first.Less(p.first):
		case w.to.Less(p.first):
			c = nil
		case whole == nil || p.first.Less(id) || w.to.Less(p.last):
			c = p.chunkFrom(w.open(&p, prev), id)
		case whole(p):
			return true
		default:
			c = nil
		}
		return false
	})
	return c
}

// backward is the mirror image of forward: it returns the last chunk that begins at or below id.
func (w *walk) backward(id ID, prev *chunk, whole func(packRef) bool) *chunk {
	s := w.stream
	c := s.floor(id)
	if c == &s.tail || s.packs == nil {
		return c
	}
	s.packs.descend(id, func(p packRef) bool {
		switch {
		case c != nil && p.first.Less(c.first):
		case p.last.Less(w.from):
			c = nil
		case whole == nil || id.Less(p.last) || p.first.Less(w.from):
			c = p.chunkUpTo(w.open(&p, prev), id)
		case whole(p):
			return true
		default:
			c = nil
		}
		return false
	})
	return c
}

// leave is called when the walk continues from a chunk into another pack or block. A walk that has crossed one boundary may just be a
// short read, so prefetching starts at the second.
func (w *walk) leave(prev *chunk, next *packRef) {
	samePack := false
	if o := prev.opened; o != nil {
		samePack = o.pack.number == next.pack.number
		if at := o.pack.Place(); at != nil && !w.previews {
			at.Passed(o.half)
		}
	}
	w.crossed = min(w.crossed+1, 3)
	switch {
	case w.replays() && !samePack:
		w.prefetchFrom(next.first, replayDepth)
	case w.replays():
	case !next.pack.shared || w.crossed == 2 || w.crossed > 2 && !samePack:
		w.prefetchFrom(next.first, 1+prefetchDepth)
	}
}

// open loads the IDs or the full entries of a pack, whichever the walk needs. prev is the previously visited chunk, or nil.
func (w *walk) open(p *packRef, prev *chunk) *Opened {
	w.unedited = len(p.removed) == 0
	if prev != nil {
		if o := prev.opened; o != nil && o.pack.number == p.pack.number && o.pack.offset == p.offset {
			return o
		}
		if o := w.scanFrom(p); o != nil {
			return o
		}
		w.leave(prev, p)
	} else if w.replays() && !p.first.Less(w.from) { // the previous walk may have ended a pack
		w.prefetchFrom(p.first, replayDepth)
	}
	o, err := w.stream.tryLoadPack(p.target(), w.half)
	if err == nil {
		w.hold(o)
		return o
	}
	if watcher := w.stream.packs.watcher; w.half == PackIDs || watcher == nil || !watcher.Tolerates(err.(*PackError)) {
		panic(err)
	}
	w.half = PackIDs
	return w.stream.loadPack(p.target(), PackIDs)
}

// chunkFor returns the only chunk that can contain the entry with this ID. It may return nil if the entry does not exist.
func (s *Stream) chunkFor(id ID) *chunk {
	if s.packs == nil {
		return s.floor(id)
	}
	w := walk{stream: s, from: id, to: id, half: PackIDs}
	return w.first()
}
