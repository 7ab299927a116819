package packs

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"

	"github.com/klauspost/compress/s2"
)

const (
	magic    = "MILLPACK"
	endMagic = "PACKDONE"
	format   = 1

	headerBytes  = int64(len(magic) + 4 + 4)
	partBytes    = 1 + 4 // overhead per checksummed block: codec and checksum
	headBytes    = keyBytes + 3*8
	rowBytes     = headBytes + 2*8
	trailerBytes = int64(partBytes + 2*8 + len(endMagic))
	keyBytes     = 32
)

const (
	codecPlain = iota
	codecS2
	codecFrames
	codecAligned
)

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)

	// ErrNewer is wrapped by the error that Open returns for a file in a newer format.
	ErrNewer = errors.New("written by a newer version of Millrace: use that version")
)

// DamageError reports that a file is corrupt or unreadable.
type DamageError struct {
	Path   string
	Offset int64
	Reason string
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is damaged at offset %d: %s", e.Path, e.Offset, e.Reason)
}

// IsDamage reports whether a read has failed because its bytes are corrupt, unreadable or missing.
// Any other error says nothing about the pack.
func IsDamage(err error) bool {
	return errors.As(err, new(*DamageError)) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrMissing)
}

// Key identifies a pack and its content.
type Key struct {
	Index        uint64
	Group, Count uint32
	Hash         [16]byte // XXH3-128 of its entries
}

// Append appends the key to b, encoded as in a pack's header.
func (k Key) Append(b []byte) []byte {
	return append(le.AppendUint32(le.AppendUint32(le.AppendUint64(b, k.Index), k.Group), k.Count), k.Hash[:]...)
}

// CutKey decodes a key written by Append, and returns the remaining bytes. ok is false if b is too short.
func CutKey(b []byte) (k Key, rest []byte, ok bool) {
	if len(b) < keyBytes {
		return k, nil, false
	}
	return Key{le.Uint64(b), le.Uint32(b[8:]), le.Uint32(b[12:]), [16]byte(b[16:])}, b[keyBytes:], true
}

// extent is the position of a pack in a file.
type extent struct {
	offset       int64 // offset of the pack's header
	ids, entries int64 // on-disk lengths of the pack's IDs and entries
	spare        int64 // offset of the second copy of its IDs; 0 if unknown
}

func (e extent) idsAt() int64     { return e.offset + partBytes + headBytes }
func (e extent) entriesAt() int64 { return e.idsAt() + e.ids }
func (e extent) end() int64       { return e.entriesAt() + e.entries }

// bytes returns the space that the pack occupies in its file.
func (e extent) bytes() int64 { return e.end() - e.offset + e.ids + rowBytes }

// row describes a pack in a file's table of contents.
type row struct {
	key  Key
	size int64
	extent
}

func (r *row) appendHead(b []byte) []byte {
	return le.AppendUint64(le.AppendUint64(le.AppendUint64(r.key.Append(b), uint64(r.size)), uint64(r.ids)), uint64(r.entries))
}

func (r *row) appendTo(b []byte) []byte {
	return le.AppendUint64(le.AppendUint64(r.appendHead(b), uint64(r.offset)), uint64(r.spare))
}

// parseHead decodes a pack's header. b must have at least headBytes bytes.
func parseHead(b []byte) (r row) {
	r.key, b, _ = CutKey(b)
	r.size, r.ids, r.entries = int64(le.Uint64(b)), int64(le.Uint64(b[8:])), int64(le.Uint64(b[16:]))
	return r
}

func headerOf(format uint32) []byte {
	b := le.AppendUint32([]byte(magic), format)
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// isNewer reports whether b is a valid header of a later format.
func isNewer(b []byte) bool {
	return bytes.HasPrefix(b, []byte(magic)) && le.Uint32(b[12:]) == crc32.Checksum(b[:12], castagnoli) && le.Uint32(b[8:]) > format
}

// checksum returns the checksum of a block at an offset in the file with the given number. part is the block without its checksum
// field.
func checksum(file uint64, offset int64, part []byte) uint32 {
	var position [16]byte
	le.PutUint64(position[:], file)
	le.PutUint64(position[8:], uint64(offset))
	return crc32.Update(crc32.Checksum(position[:], castagnoli), castagnoli, part)
}

// encode returns the codec byte and data of a block, reusing buf if it is large enough. It compresses with S2 only if that saves at
// least an eighth, because every read pays for decompression.
func encode(buf, plain []byte, compress bool) []byte {
	if maxLen := s2.MaxEncodedLen(len(plain)); compress && maxLen > 0 {
		if cap(buf) < 1+maxLen {
			buf = make([]byte, 1+maxLen)
		}
		//lint:ignore SA1019 S2 is a stored format
		if n := len(s2.Encode(buf[1:1+maxLen], plain)); n <= len(plain)-len(plain)/8 {
			return append(buf[:0], codecS2)[:1+n]
		}
	}
	return append(append(buf[:0], codecPlain), plain...)
}

// decode is the inverse of encode. The result may reuse buf, and does not alias part.
func decode(buf, part []byte) ([]byte, error) {
	switch part[0] {
	case codecPlain:
		return append(buf[:0], part[1:]...), nil
	case codecS2:
		return s2.Decode(buf[:cap(buf)], part[1:])
	case codecFrames, codecAligned:
		return decodeFrames(part)
	}
	return nil, fmt.Errorf("unknown codec %d", part[0])
}
