package packs

import (
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/klauspost/compress/s2"

	"github.com/millrace-io/millrace/storage/vfs"
)

const (
	// frameBytes is the uncompressed size of each frame but the last.
	frameBytes = 8 << 10
	// frameHeadBytes is the size of the codec byte and the total length, and frameRowBytes that of a frame's length and checksum.
	frameHeadBytes = 1 + 8
	frameRowBytes  = 2 + 4
	// probeEvery is how often compression is tried again after it has failed.
	probeEvery = 16
)

var errFrames = errors.New("malformed frames")

// frameTable is the start of a part with codecFrames, up to its first frame.
type frameTable []byte

func tableBytes(size int64) int64 {
	return frameHeadBytes + (size+frameBytes-1)/frameBytes*frameRowBytes + 4
}

func (t frameTable) size() int64 { return int64(le.Uint64(t[1:])) }

func (t frameTable) row(i int64) []byte { return t[frameHeadBytes+i*frameRowBytes:] }

// stored returns the length on disk of the frames [from, to).
func (t frameTable) stored(from, to int64) (n int64) {
	for i := from; i < to; i++ {
		n += int64(le.Uint16(t.row(i)))
	}
	return n
}

// checksum covers the pack's key, so that the table of another pack is never accepted.
func (t frameTable) checksum(k Key) uint32 {
	return crc32.Update(crc32.Checksum(k.Append(nil), castagnoli), castagnoli, t[:len(t)-4])
}

// encodeFrames is like encode, for entries of which ranges are read.
func encodeFrames(buf []byte, k Key, plain []byte, compress bool) []byte {
	head := int(tableBytes(int64(len(plain))))
	buf = slices.Grow(buf[:0], head+len(plain)+s2.MaxEncodedLen(frameBytes))[:head]
	table := frameTable(buf)
	table[0] = codecFrames
	le.PutUint64(table[1:], uint64(len(plain)))
	i, shrinks := int64(0), false
	for frame := range slices.Chunk(plain, frameBytes) {
		if compress && (shrinks || i%probeEvery == 0) {
			small := s2.Encode(buf[len(buf):cap(buf)], frame)
			shrinks = len(small) < len(frame)-len(frame)/8
			if shrinks {
				frame = small
			}
		}
		buf = append(buf, frame...)
		le.PutUint16(table.row(i), uint16(len(frame)))
		le.PutUint32(table.row(i)[2:], crc32.Checksum(frame, castagnoli))
		i++
	}
	le.PutUint32(table[head-4:], table.checksum(k))
	return buf
}

// decodeFrames is the inverse of encodeFrames.
func decodeFrames(part []byte) ([]byte, error) {
	if len(part) < frameHeadBytes {
		return nil, errFrames
	}
	size := frameTable(part).size()
	if size < 0 || size/frameBytes > int64(len(part)) || tableBytes(size) > int64(len(part)) {
		return nil, errFrames
	}
	return frameTable(part).extract(part[tableBytes(size):], 0, size)
}

// extract returns n uncompressed bytes at an offset. frames begins with the frame that contains the offset.
func (t frameTable) extract(frames []byte, offset, n int64) (_ []byte, err error) {
	scratch := buffers.Get().(*[]byte)
	defer putBuffer(scratch)
	*scratch = slices.Grow((*scratch)[:0], int(n)+2*frameBytes)
	parts, free := make([][]byte, 0, 4), (*scratch)[:cap(*scratch)]
	for i := offset / frameBytes; i*frameBytes < offset+n; i++ {
		start := i * frameBytes
		frame, size := frames[:min(int(t.stored(i, i+1)), len(frames))], int(min(frameBytes, t.size()-start))
		frames = frames[len(frame):]
		if crc32.Checksum(frame, castagnoli) != le.Uint32(t.row(i)[2:]) {
			return nil, errors.New("checksum mismatch")
		}
		if len(frame) != size {
			frame, err = s2.Decode(free[:size:size], frame)
			free = free[size:]
		}
		if err != nil || len(frame) != size {
			return nil, errFrames
		}
		parts = append(parts, frame[max(offset-start, 0):min(offset+n-start, int64(size))])
	}
	return bytes.Join(parts, nil), nil // unlike make, this does not zero the memory first
}

// Range reads a part of the entries of a pack that was added with frames. That takes one read, and another one in the first call for
// the pack.
func (r *Record) Range(offset, n int64) (b []byte, err error) {
	if b, ok := r.keptRange(func(f vfs.File) io.ReaderAt { return f }, offset, n); ok {
		return b, nil
	}
	err = r.read(func(from *reader, at *location) error {
		b, err = r.readRange(from, at, offset, n)
		if f := at.file; err == nil && f.removed == nil {
			f.open.keep(f)
		}
		return err
	})
	return b, err
}

// UnreadableRange returns the smallest range of the entries outside of which Range succeeds.
func (r *Record) UnreadableRange() (from, to int64) {
	readable := func(offset int64) bool {
		_, err := r.Range(offset, 1)
		return err == nil
	}
	for from < r.size && readable(from) {
		from += frameBytes
	}
	to = r.size
	for to > from && readable(to-1) {
		to = (to - 1) / frameBytes * frameBytes
	}
	return from, to
}

// CachedRange is like Range, but fails rather than wait for the disk.
func (r *Record) CachedRange(offset, n int64) ([]byte, error) {
	if b, ok := r.keptRange(vfs.Cached, offset, n); ok {
		return b, nil
	}
	return nil, vfs.ErrNotCached
}

// keptRange reads a range if the file is kept open.
func (r *Record) keptRange(through func(vfs.File) io.ReaderAt, offset, n int64) (b []byte, ok bool) {
	at := r.at.Load()
	if at == nil {
		return nil, false
	}
	open := at.file.kept.Load()
	if open == nil {
		return nil, false
	}
	err := at.file.readFrom(through(*open), func(from *reader) (err error) {
		b, err = r.readRange(from, at, offset, n)
		return err
	})
	return b, err == nil
}

func (r *Record) readRange(from *reader, at *location, offset, n int64) ([]byte, error) {
	table, err := r.frameTable(from, at)
	if err != nil {
		return nil, err
	}
	if offset+n > r.size {
		return nil, from.damage(at.entriesAt(), "the pack is shorter than the state expects")
	}
	first, end := offset/frameBytes, (offset+n+frameBytes-1)/frameBytes
	start := at.entriesAt() + int64(len(table)) + table.stored(0, first)
	frames, err := from.bytes(start, table.stored(first, end))
	if err != nil {
		return nil, err
	}
	b, err := table.extract(frames, offset, n)
	if err != nil {
		return nil, from.damage(start, err.Error())
	}
	return b, nil
}

func (r *Record) frameTable(from *reader, at *location) (frameTable, error) {
	if known := at.frames.Load(); known != nil {
		return *known, nil
	}
	b, err := from.bytes(at.entriesAt(), tableBytes(r.size))
	if err != nil {
		return nil, err
	}
	table := frameTable(slices.Clone(b))
	if table.checksum(r.key) != le.Uint32(b[len(b)-4:]) {
		return nil, from.damage(at.entriesAt(), "checksum mismatch")
	}
	at.frames.Store(&table)
	return table, nil
}
