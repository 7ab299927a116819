package streams

import (
	"slices"
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// packIndex holds the references of a stream to its packs, in ID order. There may be sealed chunks before and between the packs. Most
// streams have only one page, and need no tree.
type packIndex struct {
	older  *trees.Tree[pageItem] // all pages but the newest; nil if there are none
	newest refPage
	last   ID // where the last reference ends
	refTotals
	olderMemory int64
}

// A pageItem has a copy of its page's first ID, so that a search dereferences no page.
type pageItem struct {
	key ID
	*olderPage
}

// An olderPage is an immutable page with a summary, so that counting and trimming need not decode it.
type olderPage struct {
	refPage
	last ID
	refTotals
}

// pageOverhead is the memory of an olderPage and its item in a half-full tree node.
const pageOverhead = int64(unsafe.Sizeof(olderPage{}) + 2*unsafe.Sizeof(pageItem{}))

// refTotals are the sums over a set of references.
type refTotals struct {
	refs, blocks                 int32
	entries, chunks, bytes, size int64
}

func (r *packRef) totals() refTotals {
	t := refTotals{refs: 1, entries: int64(r.live), chunks: int64(r.chunks), bytes: r.bytes, size: r.size}
	if r.pack.shared {
		t.blocks = 1
	}
	return t
}

func (t *refTotals) count(o refTotals, sign int64) {
	t.refs += int32(sign) * o.refs
	t.blocks += int32(sign) * o.blocks
	t.entries += sign * o.entries
	t.chunks += sign * o.chunks
	t.bytes += sign * o.bytes
	t.size += sign * o.size
}

func (t *refTotals) part() Part { return Part{uint64(t.entries), t.bytes} }

func (x *packIndex) memory() int64 { return x.olderMemory + x.newest.memory() }

// successor returns a copy that takes over the spare capacity.
func (x *packIndex) successor() packIndex {
	c := *x
	if x.older != nil {
		c.older = trees.Copy(x.older)
	}
	return c
}

// pageFor returns the last page that begins at or below id, or else the first. older is nil for the newest page.
func (x *packIndex) pageFor(id ID) (_ refPage, older *olderPage) {
	if x.older == nil || !id.Less(x.newest.first()) {
		return x.newest, nil
	}
	found, _ := trees.Of(x.older).Min()
	if !found.last.Less(id) { // each trim asks for the first page
		return found.refPage, found.olderPage
	}
	trees.Of(x.older).Descend(pageItem{key: id}, func(p pageItem) bool {
		found = p
		return false
	})
	return found.refPage, found.olderPage
}

// floor returns the last reference that begins at or below id.
func (x *packIndex) floor(id ID) (packRef, bool) {
	page, _ := x.pageFor(id)
	r, _ := page.at(page.seek(id))
	return r, !id.Less(r.first)
}

// ceiling returns the first reference that ends at or above id.
func (x *packIndex) ceiling(id ID) (found packRef, ok bool) {
	x.ascend(id, func(r packRef) bool {
		found, ok = r, true
		return false
	})
	return found, ok
}

// ascend calls fn for each reference that ends at or above id, until fn returns false.
func (x *packIndex) ascend(id ID, fn func(packRef) bool) { x.scan(id, nil, fn) }

// scan is like ascend, but omits the older pages for which skip, unless it is nil, returns true.
func (x *packIndex) scan(id ID, skip func(pageItem) bool, fn func(packRef) bool) {
	if x.last.Less(id) {
		return
	}
	more := true
	visit := func(p pageItem) bool {
		more = skip != nil && skip(p) || p.ascend(id, fn)
		return more
	}
	// Most calls end in their first page, and need no second search.
	if page, older := x.pageFor(id); older != nil && visit(pageItem{page.first(), older}) {
		next, _ := page.first().Next()
		trees.Of(x.older).Ascend(pageItem{key: next}, visit)
	}
	if more {
		x.newest.ascend(id, fn)
	}
}

// descend calls fn for each reference that begins at or below id, last to first, until fn returns false.
func (x *packIndex) descend(id ID, fn func(packRef) bool) {
	for more := true; more; {
		r, ok := x.floor(id)
		if !ok || !fn(r) {
			return
		}
		id, more = r.first.Prev()
	}
}

func (x *packIndex) insert(r *packRef) {
	switch {
	case x.refs == 0:
		x.newest = newPage([]packRef{*r})
	case r.first.Less(x.last):
		x.edit(r.first, r)
	case x.newest.len() < maxPageRefs:
		x.newest = x.newest.appended(r)
	default:
		x.addOlder(summarize(x.newest))
		x.newest = newPage([]packRef{*r})
	}
	if x.last.Less(r.last) {
		x.last = r.last
	}
	x.count(r.totals(), 1)
}

// remove removes a reference, which must not be the only one.
func (x *packIndex) remove(r *packRef) {
	x.edit(r.first, nil)
	x.count(r.totals(), -1)
	if r.last == x.last {
		end, _ := x.floor(MaxID)
		x.last = end.last
	}
}

// edit rebuilds the page for an ID. It inserts a reference there or, if that is nil, removes the one that begins at the ID.
func (x *packIndex) edit(first ID, insert *packRef) {
	page, older := x.pageFor(first)
	refs := page.appendRefs(make([]packRef, 0, maxPageRefs+1))
	i, _ := slices.BinarySearchFunc(refs, first, func(r packRef, id ID) int { return r.first.Compare(id) })
	if insert != nil {
		refs = slices.Insert(refs, i, *insert)
	} else {
		refs = slices.Delete(refs, i, i+1)
	}
	if older != nil {
		x.removeOlder(older)
	}
	if len(refs) > maxPageRefs {
		x.addOlder(summarize(newPage(refs[:maxPageRefs/2])))
		refs = refs[maxPageRefs/2:]
	}
	switch {
	case len(refs) > 0 && older != nil:
		x.addOlder(summarize(newPage(refs)))
	case len(refs) > 0:
		x.newest = newPage(refs)
	case older == nil:
		end, _ := trees.Of(x.older).Max()
		x.removeOlder(end.olderPage)
		x.newest = end.clipped()
	}
}

// update replaces a reference after entries were removed from it.
func (x *packIndex) update(old, r *packRef) {
	adjust := func(t *refTotals, last *ID) {
		t.count(old.totals(), -1)
		t.count(r.totals(), 1)
		if *last == old.last {
			*last = r.last
		}
	}
	adjust(&x.refTotals, &x.last)
	page, older := x.pageFor(old.first)
	page = page.replaced(page.seek(old.first), r)
	if older == nil {
		x.newest = page
		return
	}
	changed := &olderPage{page, older.last, older.refTotals}
	adjust(&changed.refTotals, &changed.last)
	if changed.first() == older.first() { // addOlder replaces it
		x.olderMemory -= pageOverhead + older.memory()
	} else {
		x.removeOlder(older)
	}
	x.addOlder(changed)
}

func summarize(page refPage) *olderPage {
	p := &olderPage{refPage: page}
	page.ascend(MinID, func(r packRef) bool {
		p.last = r.last
		p.count(r.totals(), 1)
		return true
	})
	return p
}

func (x *packIndex) addOlder(p *olderPage) {
	if x.older == nil {
		x.older = trees.New(func(a, b pageItem) bool { return a.key.Less(b.key) })
	}
	trees.Of(x.older).Set(pageItem{p.first(), p})
	x.olderMemory += pageOverhead + p.memory()
}

func (x *packIndex) removeOlder(p *olderPage) {
	trees.Of(x.older).Delete(pageItem{key: p.first()})
	x.olderMemory -= pageOverhead + p.memory()
	if trees.Of(x.older).Len() == 0 {
		x.older = nil
	}
}
