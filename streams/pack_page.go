package streams

import (
	"encoding/binary"
	"slices"
)

// maxPageRefs is the maximum number of references in a page.
const maxPageRefs = 32

// A refPage is an immutable, non-empty list of encoded packRefs in ID order. A stream that is written rarely has a reference for each
// entry, so their size limits how much a node can store. Like that of a tail, its spare capacity has one owner (invariant 5).
type refPage struct {
	data  []byte  // the base of the IDs (uvarint), then each reference with its length
	packs []*Pack // each pack once
}

func newPage(refs []packRef) refPage {
	base := refs[0].first.Ms
	data := binary.AppendUvarint(make([]byte, 0, 1024), base)
	packs := make([]*Pack, 0, maxPageRefs)
	for i := range refs {
		if !slices.Contains(packs, refs[i].pack) {
			packs = append(packs, refs[i].pack)
		}
		data = refs[i].appendTo(data, base, slices.Index(packs, refs[i].pack))
	}
	return refPage{slices.Concat(data), slices.Concat(packs)}
}

func (p refPage) len() (n int) {
	for _, pos := p.base(); pos < len(p.data); n++ {
		_, pos = lengthPrefixed(p.data, pos)
	}
	return n
}

func (p refPage) memory() int64 { return int64(cap(p.data) + 8*cap(p.packs)) }

// base returns the base of the IDs, and the position of the first reference.
func (p refPage) base() (ms uint64, start int) { return uvarint(p.data, 0) }

// firstAt returns the first ID of the reference at a position, and the position of the next one.
func (p refPage) firstAt(pos int, base uint64) (id ID, next int) {
	b, next := lengthPrefixed(p.data, pos)
	ms, off := uvarint(b, 0)
	seq, _ := uvarint(b, off)
	return ID{base + ms, seq}, next
}

func (p refPage) first() ID {
	base, pos := p.base()
	id, _ := p.firstAt(pos, base)
	return id
}

// seek returns the position of the last reference that begins at or below id, or else that of the first.
func (p refPage) seek(id ID) int {
	base, found := p.base()
	for pos := found; pos < len(p.data); {
		first, next := p.firstAt(pos, base)
		if id.Less(first) {
			break
		}
		found, pos = pos, next
	}
	return found
}

// at returns the reference at a position, and the position of the next one.
func (p refPage) at(pos int) (r packRef, next int) {
	base, _ := p.base()
	b, next := lengthPrefixed(p.data, pos)
	r.decode(b, base, p.packs)
	return r, next
}

// ascend calls fn for each reference that ends at or above id. It returns false as soon as fn does.
func (p refPage) ascend(id ID, fn func(packRef) bool) bool {
	for pos := p.seek(id); pos < len(p.data); {
		var r packRef
		r, pos = p.at(pos)
		if !r.last.Less(id) && !fn(r) {
			return false
		}
	}
	return true
}

func (p refPage) appendRefs(refs []packRef) []packRef {
	for _, pos := p.base(); pos < len(p.data); {
		var r packRef
		r, pos = p.at(pos)
		refs = append(refs, r)
	}
	return refs
}

// replaced returns a copy in which r replaces the reference at a position. Both must refer to the same pack.
func (p refPage) replaced(pos int, r *packRef) refPage {
	base, _ := p.base()
	_, end := lengthPrefixed(p.data, pos)
	p.data = slices.Concat(p.data[:pos], r.appendTo(make([]byte, 0, 128), base, slices.Index(p.packs, r.pack)), p.data[end:])
	return p
}

// appended returns the page with another reference, in the spare capacity if possible. A page grows in only two steps: if pages
// passed through many size classes, the few that stay behind in each would fragment the heap to several times their size.
func (p refPage) appended(r *packRef) refPage {
	step := func(n int) int {
		if n < maxPageRefs/4 {
			return maxPageRefs / 4
		}
		return maxPageRefs
	}
	if !slices.Contains(p.packs, r.pack) {
		if len(p.packs) == cap(p.packs) {
			p.packs = append(make([]*Pack, 0, step(len(p.packs))), p.packs...)
		}
		p.packs = append(p.packs, r.pack)
	}
	base, _ := p.base()
	b := r.appendTo(make([]byte, 0, 128), base, slices.Index(p.packs, r.pack))
	if len(p.data)+len(b) > cap(p.data) {
		n := p.len()
		size := len(p.data) + len(b) + (step(n)-n-1)*(len(b)-len(r.removed))
		p.data = append(make([]byte, 0, (size+63)&^63), p.data...)
	}
	p.data = append(p.data, b...)
	return p
}

// clipped returns the page without spare capacity.
func (p refPage) clipped() refPage { return refPage{slices.Clip(p.data), slices.Clip(p.packs)} }
