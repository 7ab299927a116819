package log

import (
	"encoding/binary"
	"hash/crc32"
)

const (
	// frameTarget is the size up to which entries share a frame. It is small because reading one entry reads and verifies its whole
	// frame.
	frameTarget = 64 << 10
	// copyBelow is the size below which payloads are copied into a shared buffer (tail.arena), so that a write does not consist of
	// thousands of buffers.
	copyBelow = 2 << 10
	arenaSize = 64 << 10
	arenaKeep = 1 << 20
	// maxContiguous is the largest write that is copied into a single buffer.
	maxContiguous = 2 << 20
	// zeroAhead is the size to which a small synced write into new blocks is padded. The file system then
	// writes its metadata once for the following writes too.
	zeroAhead = arenaSize
)

var zeroPage [pageSize]byte

// tail buffers frames for the end of a segment and writes them in whole pages. Each write repeats the bytes already in its first page,
// so the kernel never has to read a block of a recycled file before overwriting it.
type tail struct {
	seg         *segment
	incarnation incarnation
	start       int64 // end of the written frames
	end         int64 // end of the buffered frames
	synced      int64 // known to be durable up to this offset
	claim       int64 // highest synced offset recorded in a written or buffered frame
	dataEnd     int64 // end of the last frame that is not a sync mark
	padded      int64 // end of the zeros from padAhead
	copiesMark  bool  // the next writeSync ends with a sync mark, and adds its copy

	page, other []byte   // the written bytes of the page that contains start, and a buffer for the next such page
	contiguous  []byte   // buffer for writes that are synced immediately
	arena       []byte   // headers and short payloads of the buffered frames
	run         int      // the offset in arena from which its bytes are not yet in bufs
	bufs        [][]byte // the buffered frames; a write sends the bytes in page first, then these
}

// reset positions the tail at the start of seg.
func (t *tail) reset(seg *segment) {
	*t = tail{seg: seg, incarnation: seg.incarnation, page: t.page[:0], other: t.other, contiguous: t.contiguous, arena: t.arena[:0], bufs: t.bufs[:0]}
}

// small buffers a frame with a short body and returns its offset.
func (t *tail) small(k Kind, g GroupID, count uint32, first uint64, body []byte) int64 {
	t.reserve(headerSize + len(body) + frameAlign)
	from := t.header(k, g, count, first, int64(headerSize+len(body)))
	t.arena = append(t.arena, body...)
	return t.finish(from, crc32.Update(0, castagnoli, t.arena[from:]))
}

// framedSize returns the length of a frame with these entries.
func framedSize(entries []Entry) int64 {
	n := int64(headerSize)
	for i := range entries {
		n += entrySpan(&entries[i])
	}
	return n
}

// entries buffers a frame of entries and returns its offset. Large payloads are not copied, so they must not be modified until the
// write completes.
func (t *tail) entries(g GroupID, entries []Entry) int64 {
	t.reserve(arenaNeed(entries))
	from := t.header(KindEntries, g, uint32(len(entries)), entries[0].Index, framedSize(entries))
	for i := range entries {
		t.arena = appendEntryHead(t.arena, &entries[i])
	}
	sum := crc32.Update(0, castagnoli, t.arena[from:])
	for i := range entries {
		sum = t.payload(sum, entries[i].Extensions)
		sum = t.payload(sum, entries[i].Data)
	}
	return t.finish(from, sum)
}

func arenaNeed(entries []Entry) int {
	n := headerSize + len(entries)*entryHeadSize + frameAlign
	for i := range entries {
		for _, p := range [...][]byte{entries[i].Extensions, entries[i].Data} {
			if len(p) < copyBelow {
				n += len(p)
			}
		}
	}
	return n
}

func (t *tail) payload(sum uint32, p []byte) uint32 {
	if len(p) < copyBelow {
		t.arena = append(t.arena, p...)
	} else {
		t.cut()
		t.bufs = append(t.bufs, p)
	}
	return crc32.Update(sum, castagnoli, p)
}

// reserve ensures that the arena has capacity for n more bytes, so that a frame's header does not move before its checksum is set.
func (t *tail) reserve(n int) {
	if cap(t.arena)-len(t.arena) < n {
		t.cut()
		t.arena, t.run = make([]byte, 0, max(arenaSize, n)), 0
	}
}

// cut appends the pending part of the arena to bufs.
func (t *tail) cut() {
	if t.run < len(t.arena) {
		t.bufs = append(t.bufs, t.arena[t.run:len(t.arena):len(t.arena)])
		t.run = len(t.arena)
	}
}

func (t *tail) header(k Kind, g GroupID, count uint32, first uint64, length int64) (from int) {
	from = len(t.arena)
	t.arena = appendHeader(t.arena, &header{
		length: uint32(length), kind: k, incarnation: t.incarnation, offset: t.end, synced: t.synced,
		group: g, count: count, first: first,
	})
	t.claim = t.synced
	t.end += length
	if k != KindMark {
		t.dataEnd = alignFrame(t.end)
	}
	return from
}

// finish pads the frame whose header is at arena[from] and sets its checksum.
func (t *tail) finish(from int, sum uint32) (offset int64) {
	binary.LittleEndian.PutUint32(t.arena[from+4:], sum)
	offset = int64(binary.LittleEndian.Uint64(t.arena[from+32:]))
	pad := alignFrame(t.end) - t.end
	t.arena = append(t.arena, zeroPage[:pad]...)
	t.end += pad
	return offset
}

// write writes the buffered frames. After an error, the segment is not used again.
func (t *tail) write() error {
	if t.end == t.start {
		return nil
	}
	bufs, next := t.pages()
	if err := t.seg.writeV(bufs, t.start&^(pageSize-1)); err != nil {
		return err
	}
	t.wrote(next)
	return nil
}

// writeSync writes and syncs in one operation. It copies the pages into a single buffer, so that the write can bypass the page cache.
func (t *tail) writeSync() error {
	size := alignPage(t.end) - t.start&^(pageSize-1)
	if t.end == t.start || t.synced != t.start || size > maxContiguous {
		// Earlier writes are not synced yet, or this one is too large to be copied.
		if err := t.write(); err != nil {
			return err
		}
		return t.sync()
	}
	bufs, next := t.pages()
	if int64(cap(t.contiguous)) < size {
		t.contiguous = make([]byte, max(size, arenaSize)) // Go page-aligns a slice of this size
	}
	whole := t.contiguous[:0]
	for _, b := range bufs {
		whole = append(whole, b...)
	}
	if err := t.seg.writeSync(t.padAhead(t.appendMarkCopy(whole)), t.start&^(pageSize-1)); err != nil {
		return err
	}
	t.wrote(next)
	t.synced = t.start
	return nil
}

// appendMarkCopy appends a page with the copy of a sync mark, which survives the loss of the mark's own page. The tail does not
// advance, so later frames overwrite the copy.
func (t *tail) appendMarkCopy(pages []byte) []byte {
	offset, wanted := alignPage(t.end), t.copiesMark
	t.copiesMark = false
	if !wanted || offset+pageSize > t.seg.size {
		return pages
	}
	from := len(pages)
	pages = appendHeader(pages, &header{
		length: headerSize, kind: KindMark, incarnation: t.incarnation.ofMarkCopy(), offset: offset, synced: t.synced,
	})
	binary.LittleEndian.PutUint32(pages[from+4:], crc32.Checksum(pages[from:], castagnoli))
	return append(pages, zeroPage[headerSize:]...)
}

// padAhead appends zeros to a write if it reaches blocks that were never written. That gains nothing for
// tiny writes, which share a block, or for large ones.
func (t *tail) padAhead(pages []byte) []byte {
	if n := t.end - t.start; !t.seg.unfilled || t.end <= t.padded || n < pageSize/2 || n > zeroAhead/4 {
		return pages
	}
	from := t.start &^ (pageSize - 1)
	t.padded = min(from+zeroAhead, t.seg.size)
	return append(pages, make([]byte, max(int(t.padded-from)-len(pages), 0))...)
}

// pages returns the buffered frames padded to whole pages, and the bytes of the last page, with which the next write begins.
func (t *tail) pages() (bufs [][]byte, next []byte) {
	t.cut()
	bufs = make([][]byte, 0, len(t.bufs)+2)
	if len(t.page) > 0 {
		bufs = append(bufs, t.page)
	}
	bufs = append(bufs, t.bufs...)
	next = appendLast(t.other[:0], bufs, int(t.end%pageSize))
	if pad := alignPage(t.end) - t.end; pad > 0 {
		bufs = append(bufs, zeroPage[:pad])
	}
	return bufs, next
}

// wrote records that all buffered frames are written.
func (t *tail) wrote(next []byte) {
	t.page, t.other = next, t.page
	t.start = t.end
	t.release()
}

// wantsMark reports whether a sync mark is needed: everything is synced, but no frame on disk records that.
func (t *tail) wantsMark() bool {
	return t.synced == t.start && t.start == t.end && t.claim < t.dataEnd
}

// sync makes everything written durable.
func (t *tail) sync() error {
	if t.synced == t.start {
		return nil
	}
	if err := t.seg.dataSync(); err != nil {
		return err
	}
	t.synced = t.start
	return nil
}

// release drops the references to the callers' bytes, so that they can be freed.
func (t *tail) release() {
	clear(t.bufs)
	t.bufs = t.bufs[:0]
	t.arena, t.run = t.arena[:0], 0
	if cap(t.arena) > arenaKeep {
		t.arena = nil
	}
}

// appendLast appends the last n bytes of bufs to dst.
func appendLast(dst []byte, bufs [][]byte, n int) []byte {
	i := len(bufs)
	for left := n; left > 0; {
		i--
		left -= len(bufs[i])
	}
	for skip := total(bufs[i:]) - n; i < len(bufs); i++ {
		dst = append(dst, bufs[i][skip:]...)
		skip = 0
	}
	return dst
}

func total(bufs [][]byte) int {
	n := 0
	for _, b := range bufs {
		n += len(b)
	}
	return n
}
