package streams

import "github.com/millrace-io/millrace/internal/state/trees"

// Watcher learns which packs a stream enters.
type Watcher interface {
	// EntersPack is called before the stream looks into a pack. waits says that it has to be loaded. EntersPack may panic
	// to prevent that.
	EntersPack(p *Pack, half Half, waits bool)
	// Tolerates is called when the entries of a pack can't be read. If it returns true a cursor goes on with their IDs.
	Tolerates(*PackError) bool
}

// Watch sets the watcher of the stream's packs, nil for none. begin is the half that cursors load until they are asked
// for names or values. Clones have no watcher.
func (s *Stream) Watch(w Watcher, begin Half) {
	if s.packs != nil {
		s.packs.watcher, s.packs.begin = w, begin
	}
}

// Watched is Watch for a reader: it returns a copy with that watcher, which is valid until s changes.
func (s *Stream) Watched(w Watcher, begin Half) *Stream {
	if s.packs == nil {
		return s
	}
	c, packs := *s, *s.packs
	c.packs = &packs
	c.Watch(w, begin)
	return &c
}

// enter returns a half of a pack, or panics.
func (s *Stream) enter(p *Pack, half Half) *Opened {
	o, err := s.tryEnter(p, half)
	if err != nil {
		panic(err)
	}
	return o
}

func (s *Stream) tryEnter(p *Pack, half Half) (*Opened, error) {
	o := p.inMemory(half)
	if s.packs != nil && s.packs.watcher != nil {
		s.packs.watcher.EntersPack(p, half, o == nil)
	}
	if o != nil {
		return o, nil
	}
	return p.Load(half)
}

// withEntries returns the chunk for which a chunk of the IDs stands.
func (s *Stream) withEntries(ids *chunk) chunk {
	c := s.enter(ids.in.pack, PackEntries).chunks[ids.at]
	c.dead, c.live, c.deadBytes = ids.dead, ids.live, ids.deadBytes
	return c
}

// A walk finds the chunks of a range one after the other, whether they are in a pack or not. It enters no pack that lies
// outside of the range.
type walk struct {
	stream   *Stream
	from, to ID // both included
	half     Half
	reverse  bool
}

// walkIDs returns a walk over all chunks that needs no names or values.
func (s *Stream) walkIDs() walk { return walk{stream: s, to: MaxID, half: PackIDs} }

// first returns the chunk at which the walk begins, or nil. It may have no entry in the range.
func (w *walk) first() *chunk {
	if w.reverse {
		return w.backward(w.to, nil, nil)
	}
	return w.forward(w.from, nil, nil)
}

// next returns the chunk that follows c, or nil. Unless whole is nil, next passes over packs that lie in the range with all their
// entries, and calls whole with each. When whole returns false the walk ends.
func (w *walk) next(c *chunk, whole func(*heldPack) bool) *chunk {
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
	}
	id, _ := c.last.Next() // there is one, as the tail follows
	return w.forward(id, c, whole)
}

// forward returns the first chunk that ends at or above id, else the tail. left is the chunk that the walk comes from, or nil.
func (w *walk) forward(id ID, left *chunk, whole func(*heldPack) bool) *chunk {
	s := w.stream
	for {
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
		p := s.packs.from(id)
		switch {
		case p == nil || c.first.Less(p.first):
			return c
		case w.to.Less(p.first):
			return nil
		case whole == nil || p.first.Less(id) || w.to.Less(p.last):
			return p.chunkFrom(w.open(p, left), id)
		case !whole(p):
			return nil
		}
		id, _ = p.last.Next()
	}
}

// backward is forward in the other direction: it returns the last chunk that begins at or below id.
func (w *walk) backward(id ID, left *chunk, whole func(*heldPack) bool) *chunk {
	s := w.stream
	for more := true; more; {
		c := s.floor(id)
		if c == &s.tail || s.packs == nil {
			return c
		}
		p := s.packs.upTo(id)
		switch {
		case p == nil || c != nil && p.first.Less(c.first):
			return c
		case p.last.Less(w.from):
			return nil
		case whole == nil || id.Less(p.last) || p.first.Less(w.from):
			return p.chunkUpTo(w.open(p, left), id)
		case !whole(p):
			return nil
		}
		id, more = p.first.Prev()
	}
	return nil
}

// open returns the half of a pack that the walk needs.
func (w *walk) open(p *heldPack, left *chunk) *Opened {
	if left != nil && left.in != nil {
		if left.in.pack.number == p.number {
			return left.in
		}
		if at := left.in.pack.Place(); at != nil {
			at.Passed(left.in.half)
		}
	}
	if left != nil {
		w.expectBehind(p)
	}
	o, err := w.stream.tryEnter(p.Pack, w.half)
	if err == nil {
		return o
	}
	if watcher := w.stream.packs.watcher; w.half == PackIDs || watcher == nil || !watcher.Tolerates(err.(*PackError)) {
		panic(err)
	}
	w.half = PackIDs
	return w.stream.enter(p.Pack, PackIDs)
}

// packsAhead is how many packs are loaded ahead of a walk that goes from one to the next, and ahead of trims.
const packsAhead = 2

// expectBehind has the packs loaded that follow p in the walk.
func (w *walk) expectBehind(p *heldPack) {
	n := 0
	expect := func(next packItem) bool {
		if next.heldPack == p {
			return true
		}
		if w.to.Less(next.first) || next.last.Less(w.from) {
			return false
		}
		next.expect(w.half)
		n++
		return n < packsAhead
	}
	if w.reverse {
		trees.Of(w.stream.packs.tree).Descend(packItem{key: p.first}, expect)
	} else {
		trees.Of(w.stream.packs.tree).Ascend(packItem{key: p.first}, expect)
	}
}

// expectHead has the IDs of the first packs loaded, which the next trims need.
func (s *Stream) expectHead() { s.Expect(MinID, PackIDs, packsAhead) }

// Expect has a half of n packs loaded in the background, from the one with that ID on.
func (s *Stream) Expect(from ID, half Half, n int) {
	if s.packs != nil {
		s.packs.ascend(from, func(p *heldPack) bool {
			p.expect(half)
			n--
			return n > 0
		})
	}
}

// holder returns the chunk that has the entry with this ID, if any chunk has it. It may return nil.
func (s *Stream) holder(id ID) *chunk {
	if s.packs == nil {
		return s.floor(id)
	}
	w := walk{stream: s, from: id, to: id, half: PackIDs}
	return w.first()
}
