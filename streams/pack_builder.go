package streams

import (
	"math"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// A PackBuilder moves chunks of any number of streams into shared packs. Its packs must not be used by other goroutines, hashed or
// stored until the last call of Add or Rewrite has returned.
type PackBuilder struct {
	// A block is closed at BlockBytes, unless less than that would remain for the next. A pack is closed at PackBytes.
	BlockBytes, PackBytes int64
	// Number is the number of the first pack. Further packs increment its Count. Pack number MaxPacks is never closed.
	Number   PackNumber
	MaxPacks int
	// WithinSize makes Rewrite never increase EntryBytes.
	WithinSize bool

	packs []*Pack
	run   []*chunk // a buffer
}

// Packs returns the packs that were created so far.
func (b *PackBuilder) Packs() []*Pack { return b.packs }

// Add packs the chunks of s that are in memory and lie within [from, to]. If these include the last chunk, the next entry of the
// stream starts a new one.
func (b *PackBuilder) Add(s *Stream, from, to ID) {
	if s.tail.count > 0 && !s.tail.first.Less(from) && !to.Less(s.tail.last) {
		tail := s.tail
		s.tail = chunk{}
		if s.sealed == nil { // a short stream needs no tree
			b.addBlock(s, []*chunk{&tail})
			return
		}
		s.appendSealed(tail)
	}
	for {
		b.run = takeRun(s, b.run[:0], from, to, math.MaxInt64)
		if len(b.run) == 0 {
			return
		}
		b.addRun(s, b.run)
	}
}

// Rewrite is like Add, but first loads the packs and blocks that lie within [from, to]. So it merges small blocks, drops deleted
// entries, and releases the old packs.
func (b *PackBuilder) Rewrite(s *Stream, from, to ID) {
	for _, r := range refsWithin(s, from, to) {
		s.unpack(&r, b.WithinSize)
	}
	b.Add(s, from, to)
}

// LoadPacks loads what Rewrite would, and changes nothing.
func (s *Stream) LoadPacks(from, to ID) {
	w, refs := walk{stream: s, from: from, to: to}, refsWithin(s, from, to)
	for i, r := range refs {
		if i%(bytesPerPack/bytesPerRead) == 0 && len(refs) > 1 {
			w.prefetchFrom(r.first, prefetchDepth)
		}
		s.loadPack(r.target(), PackEntries)
	}
}

func refsWithin(s *Stream, from, to ID) (refs []packRef) {
	if s.packs == nil {
		return nil
	}
	s.packs.ascend(from, func(r packRef) bool {
		if !r.first.Less(from) && !to.Less(r.last) {
			refs = append(refs, r)
		}
		return r.last.Less(to)
	})
	return refs
}

// takeRun removes the first sealed chunks within [from, to] from the stream, and appends them to run. It stops before a pack, and
// after maxBytes.
func takeRun(s *Stream, run []*chunk, from, to ID, maxBytes int64) []*chunk {
	if s.sealed == nil {
		return run
	}
	trees.Of(s.sealed).Ascend(sealedChunk{first: from}, func(c sealedChunk) bool {
		if len(run) == 0 && s.packs != nil {
			if next, ok := s.packs.ceiling(c.first); ok && next.first.Less(to) {
				to = next.first
			}
		}
		if to.Less(c.last) {
			return false
		}
		run = append(run, c.chunk)
		maxBytes -= int64(len(c.buf))
		return maxBytes > 0
	})
	for _, c := range run {
		trees.Of(s.sealed).Delete(sealedChunk{first: c.first})
		s.sealedSize.remove(c)
	}
	if trees.Of(s.sealed).Len() == 0 {
		s.sealed = nil
	}
	return run
}

// addRun divides consecutive chunks into blocks.
func (b *PackBuilder) addRun(s *Stream, run []*chunk) {
	var size, left int64
	for _, c := range run {
		left += int64(len(c.buf))
	}
	start := 0
	for i, c := range run {
		size += int64(len(c.buf))
		left -= int64(len(c.buf))
		if left == 0 || min(size, left) >= b.BlockBytes {
			b.addBlock(s, run[start:i+1])
			start, size = i+1, 0
		}
	}
}

func (b *PackBuilder) addBlock(s *Stream, run []*chunk) {
	r := refTo(run)
	r.pack = b.current()
	r.offset = r.pack.size
	o := r.pack.resident.Load()
	for _, c := range run {
		o.add(*c)
		r.size += c.packedSize()
	}
	o.blocks = append(o.blocks, blockRange{r.offset, r.size, len(o.chunks) - len(run), len(o.chunks)})
	r.pack.size += r.size
	s.addPack(&r)
}

// current returns the pack for the next block.
func (b *PackBuilder) current() *Pack {
	o := new(Opened)
	if n := len(b.packs); n > 0 {
		last := b.packs[n-1]
		if n >= b.MaxPacks || last.size < b.PackBytes {
			return last
		}
		o.chunks = make([]chunk, 0, len(last.resident.Load().chunks)*9/8)
	}
	o.pack = &Pack{number: b.Number, shared: true}
	o.pack.number.Count += uint32(len(b.packs))
	o.pack.resident.Store(o)
	b.packs = append(b.packs, o.pack)
	return o.pack
}
