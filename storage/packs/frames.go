package packs

import (
	"bytes"
	"errors"
	"hash/crc32"
	"slices"
)

const (
	// fixedFrameBytes is the uncompressed size of each frame but the last, with codecFrames.
	fixedFrameBytes = 8 << 10
	// With codecAligned, a frame ends at the first end of a block after minFrameBytes, or at maxFrameBytes.
	minFrameBytes = 4 << 10
	maxFrameBytes = 32 << 10
	// frameHeadBytes is the size of the codec byte and the total length. The others are the sizes of a frame's row in the table.
	frameHeadBytes  = 1 + 8
	fixedRowBytes   = 2 + 4
	alignedRowBytes = fixedRowBytes + 2 + 1
	// probeEvery is how often compression is tried again after it has failed.
	probeEvery = 16
)

var errFrames = errors.New("malformed frames")

// frame is a part of a pack's entries that can be read and verified alone.
type frame struct {
	checksum     uint32
	size, stored uint16
	compression  Compression
}

// frameTable is the start of a part with frames, up to its first frame.
type frameTable struct {
	frames []frame
	size   int64 // of the uncompressed entries
	bytes  int64 // of the encoded table
}

func rowBytesOf(codec byte) int {
	if codec == codecAligned {
		return alignedRowBytes
	}
	return fixedRowBytes
}

func maxTableBytes(size int64) int64 {
	return frameHeadBytes + (size/minFrameBytes+1)*alignedRowBytes + 4
}

// tableChecksum covers the pack's key, so that the table of another pack is never accepted.
func tableChecksum(k Key, table []byte) uint32 {
	return crc32.Update(crc32.Checksum(k.Append(nil), castagnoli), castagnoli, table)
}

// frameSizes returns the codec of a pack's entries, and the uncompressed sizes of their frames.
func frameSizes(p Pack) (codec byte, sizes []int) {
	codec, limit, open := codecAligned, maxFrameBytes, 0
	if p.Blocks == nil {
		codec, limit, p.Blocks = codecFrames, fixedFrameBytes, []int{len(p.Entries)}
	}
	for i, block := range p.Blocks {
		for open += block; open > limit; open -= limit {
			sizes = append(sizes, limit)
		}
		if open >= minFrameBytes || open > 0 && i == len(p.Blocks)-1 {
			sizes = append(sizes, open)
			open = 0
		}
	}
	return codec, sizes
}

// encodeFrames is like encode, for entries of which ranges are read.
func (c *compressor) encodeFrames(buf []byte, p Pack, how Compression) []byte {
	codec, sizes := frameSizes(p)
	if codec == codecFrames {
		how = min(how, S2)
	}
	head := frameHeadBytes + len(sizes)*rowBytesOf(codec) + 4
	buf = slices.Grow(buf[:0], head+len(p.Entries))[:head]
	table := le.AppendUint64(append(buf[:0], codec), uint64(len(p.Entries)))
	plain, used := p.Entries, Uncompressed
	for i, size := range sizes {
		stored := plain[:size]
		plain = plain[size:]
		if used != Uncompressed || i%probeEvery == 0 {
			stored, used = c.compress(stored, how)
		}
		buf = append(buf, stored...)
		table = le.AppendUint32(le.AppendUint16(table, uint16(len(stored))), crc32.Checksum(stored, castagnoli))
		if codec == codecAligned {
			table = append(le.AppendUint16(table, uint16(size)), byte(used))
		}
	}
	le.PutUint32(buf[len(table):], tableChecksum(p.Key, table))
	return buf
}

// parseFrameTable returns the table at the start of a part, or nil if it is malformed. It does not verify the checksum.
func parseFrameTable(part []byte) *frameTable {
	if len(part) < frameHeadBytes+4 {
		return nil
	}
	size, rows := int64(le.Uint64(part[1:])), part[frameHeadBytes:len(part)-4]
	frames, left, rowBytes := make([]frame, 0, 64), size, rowBytesOf(part[0])
	for ; left > 0 && len(rows) >= rowBytes; rows = rows[rowBytes:] {
		f := frame{stored: le.Uint16(rows), checksum: le.Uint32(rows[2:]), size: uint16(min(left, fixedFrameBytes))}
		if part[0] == codecAligned {
			f.size, f.compression = le.Uint16(rows[6:]), Compression(rows[8])
		} else if f.stored != f.size {
			f.compression = S2
		}
		frames = append(frames, f)
		left -= int64(f.size)
	}
	if left != 0 {
		return nil
	}
	return &frameTable{frames: append([]frame(nil), frames...), size: size, bytes: int64(len(part) - len(rows))}
}

// decodeFrames is the inverse of encodeFrames.
func decodeFrames(part []byte) (b []byte, err error) {
	table := parseFrameTable(part)
	if table == nil {
		return nil, errFrames
	}
	err = table.covering(0, table.size).decode(part[table.bytes:], func(plain []byte) { b = bytes.Clone(plain) })
	return b, err
}

// frameRun is a sequence of adjacent frames.
type frameRun struct {
	frames       []frame
	offset, size int64 // in the uncompressed entries
	at, stored   int64 // in the part
}

// covering returns the frames that contain a range of the entries.
func (t *frameTable) covering(offset, n int64) frameRun {
	r, rest := frameRun{at: t.bytes}, t.frames
	for ; len(rest) > 0 && r.offset+int64(rest[0].size) <= offset; rest = rest[1:] {
		r.offset += int64(rest[0].size)
		r.at += int64(rest[0].stored)
	}
	for i := 0; r.offset+r.size < offset+n; i++ {
		r.frames = rest[:i+1]
		r.size += int64(rest[i].size)
		r.stored += int64(rest[i].stored)
	}
	return r
}

// decode verifies the stored frames, and passes their content to use, which must not retain it.
func (r frameRun) decode(stored []byte, use func([]byte)) error {
	if int64(len(stored)) != r.stored {
		return errFrames
	}
	rest := stored
	for _, f := range r.frames {
		if crc32.Checksum(rest[:f.stored], castagnoli) != f.checksum {
			return errors.New("checksum mismatch")
		}
		rest = rest[f.stored:]
	}
	if r.stored == r.size { // no frame is compressed
		use(stored)
		return nil
	}
	scratch := buffers.Get().(*[]byte)
	defer putBuffer(scratch)
	*scratch = slices.Grow((*scratch)[:0], int(r.size)+decodeSlack)
	free := (*scratch)[:r.size]
	for _, f := range r.frames {
		if !decompress(free[:f.size], stored[:f.stored], f.compression) {
			return errFrames
		}
		free, stored = free[f.size:], stored[f.stored:]
	}
	use((*scratch)[:r.size])
	return nil
}
