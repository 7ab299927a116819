package tiered

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/storage/vfs"
	"github.com/millrace-io/millrace/streams"
)

const (
	// loaders is the number of read-ahead goroutines, and maxExpected the capacity of their queue.
	loaders     = 8
	maxExpected = 64
)

// location is the on-disk location of a pack, or of a block. It implements streams.SharedPlace.
type location struct {
	store  *Store
	record *packs.Record
	offset int64
}

func (l location) half(is streams.Half) half { return half{l.record, l.offset, is} }

// Block implements streams.SharedPlace.
func (l location) Block(offset int64) streams.Place { return location{l.store, l.record, offset} }

// InMemory implements streams.Place.
func (l location) InMemory(is streams.Half) *streams.Opened {
	o := l.store.cache.get(l.half(is))
	if o != nil {
		l.store.hits.Add(1)
	}
	return o
}

// Load implements streams.Place.
func (l location) Load(p *streams.Pack, is streams.Half) (*streams.Opened, error) {
	return l.store.cache.load(&item{half: l.half(is), pack: p}, l.readNow)
}

// TryLoad implements streams.SharedPlace.
func (l location) TryLoad(block *streams.Pack, is streams.Half) bool {
	it := &item{half: l.half(is), pack: block}
	return l.readCached([]*item{it}) && l.store.cache.add(it)
}

// Scan implements streams.ScanPlace.
func (l location) Scan(blocks *streams.Pack, buf *[]byte) (*streams.Opened, error) {
	l.offset, _ = blocks.Offset()
	if l.record.ViewCached(l.offset, blocks.Size(), func(b []byte) { *buf = append((*buf)[:0], b...) }) == nil {
		l.store.reads.Add(1)
		return blocks.OpenIntact(*buf)
	}
	it := &item{half: l.half(streams.PackEntries), pack: blocks}
	l.readHedged([]*item{it})
	return it.opened, it.err
}

// readNow is like readItems. The page cache needs neither a timeout nor the goroutine for it.
func (l location) readNow(items []*item) {
	if !l.readCached(items) {
		l.readHedged(items)
	}
}

// readCached reads blocks from the page cache, and reports whether it could.
func (l location) readCached(items []*item) (ok bool) {
	switch _, isBlock := items[0].pack.Offset(); {
	case !isBlock:
	case items[0].is == streams.PackEntries:
		ok = l.readRange(items, l.record.ViewCached)
	default:
		ok = l.record.ViewCachedIDs(func(whole []byte) { openEach(items, whole) }) == nil
	}
	if !ok || items[0].err != nil {
		return false
	}
	l.store.reads.Add(1)
	return true
}

func openEach(items []*item, whole []byte) {
	for _, it := range items {
		it.openFrom(whole)
	}
}

// readItems reads the same half of the pack, or of some of its blocks in ascending order.
func (l location) readItems(items []*item) {
	l.store.reads.Add(1)
	_, isBlock := items[0].pack.Offset()
	byRange := isBlock && items[0].is == streams.PackEntries
	if byRange && l.readRange(items, l.record.View) {
		return
	}
	whole, err := l.read(items[0].is)
	for i, it := range items {
		switch {
		case err == nil:
			it.openFrom(whole)
		case byRange && l.readRange(items[i:i+1], l.viewAnyCopy): // the damage is elsewhere in the pack
		default:
			it.err = err
		}
	}
}

// openFrom sets opened or err, given the item's half of the whole pack.
func (it *item) openFrom(whole []byte) {
	b, err := it.pack.Cut(it.is, whole)
	if err != nil {
		it.err = err
		return
	}
	it.opened, it.err = it.pack.Open(it.is, b)
}

// viewAnyCopy reads a range of the entries from the first data directory in which it is intact.
func (l location) viewAnyCopy(offset, n int64, use func([]byte)) error {
	err := l.record.View(offset, n, use)
	for _, other := range l.store.fallbacks {
		if r := other.files.Find(l.record.Key()); err != nil && r != nil {
			err = r.View(offset, n, use)
		}
	}
	return err
}

// readRange reads the entries of blocks from the local file, and reports whether it could.
func (l location) readRange(items []*item, view func(offset, n int64, use func([]byte)) error) bool {
	start, last := items[0].offset, items[len(items)-1]
	err := view(start, last.offset+last.pack.Size()-start, func(all []byte) {
		for _, it := range items {
			block, buffer := l.store.cache.buffers.clone(all[it.offset-start:][:it.pack.Size()])
			it.opened, it.err = it.pack.OpenIntact(block)
			it.buffer = buffer
		}
	})
	return err == nil
}

// read returns the bytes of a pack's IDs or entries. If the local read fails, it fetches them from another node or from the archive.
func (l location) read(half streams.Half) ([]byte, error) {
	read := l.record.Entries
	if half == streams.PackIDs {
		read = l.record.IDs
	}
	b, err := read()
	if err == nil {
		if half == streams.PackEntries { // any earlier error was transient
			l.store.damaged.remove(damage{pack: l.record})
		}
		return b, nil
	}
	if errors.Is(err, packs.ErrErased) {
		return nil, err
	}
	if vfs.IsTransient(err) {
		err = fmt.Errorf("%w: %w", streams.ErrTransient, err)
	}
	l.store.noteFailed(l.record, err)
	if !l.store.hasCopies() {
		l.store.noteLost(l.record) // the damage may have grown
		return nil, err
	}
	l.store.replacing.Add(1)
	defer l.store.replacing.Add(-1)
	c, failed := l.store.fetch(context.Background(), l.record.Key(), 0)
	if failed != nil {
		l.store.noteLost(l.record)
		return nil, fmt.Errorf("%w, and %v", err, failed) // only the local error tells whether it is damage
	}
	return halfOf(c, half)
}

func halfOf(c packs.Copy, half streams.Half) ([]byte, error) {
	if half == streams.PackIDs {
		return c.IDs()
	}
	return c.Entries()
}

// noteFailed records a read error as damage if the file is corrupt or missing.
func (s *Store) noteFailed(r *packs.Record, err error) {
	if errors.As(err, new(*packs.DamageError)) || errors.Is(err, fs.ErrNotExist) {
		s.noteDamage(damage{pack: r}, err)
	}
}

// Expect implements streams.Place.
func (l location) Expect(p *streams.Pack, is streams.Half) {
	l.store.cache.expect([]*item{{half: l.half(is), pack: p}}, l.readNow, l.store.expected)
}

// ExpectBlocks implements streams.SharedPlace.
func (l location) ExpectBlocks(p *streams.Pack, is streams.Half, bounds []int64) {
	starts := bounds[:len(bounds)-1]
	if !l.store.cache.wants(half{l.record, starts[0], is}, half{l.record, starts[len(starts)-1], is}) {
		return
	}
	items := make([]*item, len(starts))
	for i, offset := range starts {
		items[i] = &item{half: half{l.record, offset, is}, pack: p.Block(offset, bounds[i+1]-offset)}
	}
	l.store.cache.expect(items, l.readNow, l.store.expected)
}

// Passed implements streams.Place.
func (l location) Passed(half streams.Half) {
	if half == streams.PackEntries { // keep the IDs cached: they are small, and acknowledgements need them soon after
		l.store.cache.pass(l.half(half))
	}
}

func (s *Store) loadExpected(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case load := <-s.expected:
			load()
		}
	}
}
