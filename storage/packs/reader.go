package packs

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/millrace-io/millrace/storage/vfs"
)

// reader reads the checksummed blocks (parts) of one pack file.
type reader struct {
	from   io.ReaderAt
	path   string
	number uint64
	size   int64
	buf    []byte
	keep   bool // the file should stay open after a successful read
}

func (r *reader) damage(offset int64, reason string) error {
	return &DamageError{r.path, offset, reason}
}

// bytes returns n bytes at an offset. They are valid until the next read.
func (r *reader) bytes(offset, n int64) ([]byte, error) {
	if offset < 0 || n < 0 || n > r.size || offset > r.size-n {
		return nil, r.damage(max(offset, 0), fmt.Sprintf("unexpected end of file while reading %d bytes", n))
	}
	r.buf = slices.Grow(r.buf[:0], int(n))[:n]
	switch got, err := r.from.ReadAt(r.buf, offset); {
	case got == len(r.buf):
		return r.buf, nil
	case vfs.IsTransient(err):
		return nil, fmt.Errorf("read packs: %w", err)
	default:
		return nil, r.damage(offset+int64(got), fmt.Sprintf("read failed: %v", err))
	}
}

// part verifies the checksum of the n-byte block at offset, and returns its codec byte and data. They are valid until the next read.
func (r *reader) part(offset, n int64) ([]byte, error) {
	b, err := r.bytes(offset, n)
	if err != nil {
		return nil, err
	}
	if end := len(b) - 4; end < 1 || le.Uint32(b[end:]) != checksum(r.number, offset, b[:end]) {
		return nil, r.damage(offset, "checksum mismatch")
	}
	return b[:len(b)-4], nil
}

// plain returns the verified and decompressed content of the n-byte block at offset.
func (r *reader) plain(offset, n int64) ([]byte, error) {
	b, err := r.part(offset, n)
	if err != nil {
		return nil, err
	}
	if b, err = decode(nil, b); err != nil {
		return nil, r.damage(offset, err.Error())
	}
	return b, nil
}

// table returns the file's table of contents, with one row per pack, and the offset at which the table ends.
func (r *reader) table() (rows []row, end int64, err error) {
	at := r.size - trailerBytes
	trailer, err := r.part(at, trailerBytes-int64(len(endMagic)))
	if err != nil {
		return nil, 0, err
	}
	offset, n := int64(le.Uint64(trailer[1:])), int64(le.Uint64(trailer[9:]))
	b, err := r.part(offset, n)
	if err != nil {
		return nil, 0, err
	}
	if len(b[1:])%rowBytes != 0 {
		return nil, 0, r.damage(offset, "table size is not a multiple of the row size")
	}
	for b := range slices.Chunk(b[1:], rowBytes) {
		row := parseHead(b)
		row.offset, row.spare = int64(le.Uint64(b[headBytes:])), int64(le.Uint64(b[headBytes+8:]))
		rows = append(rows, row)
	}
	return rows, offset + n, nil
}

// scan rebuilds the table of contents from the packs' headers, stopping at the first invalid one.
func (r *reader) scan() (rows []row, err error) {
	for at := headerBytes; ; {
		b, err := r.part(at, partBytes+headBytes)
		if IsDamage(err) {
			return rows, nil
		}
		if err != nil {
			return nil, err
		}
		row := parseHead(b[1:])
		row.offset = at
		if row.ids < partBytes || row.entries < partBytes || max(row.ids, row.entries) > r.size {
			return rows, nil
		}
		rows, at = append(rows, row), row.end()
	}
}

// verify checks every byte of the file. If hashes is true, it also decompresses the entries and checks them against the hash in their
// key. It calls found for each corruption, with the row of the pack whose entries are lost, or nil.
func (r *reader) verify(hashes bool, found func(error, *row)) {
	r.expect(0, headerOf(format), found)
	r.expect(r.size-int64(len(endMagic)), []byte(endMagic), found)
	rows, end, err := r.table()
	if err != nil {
		found(err, nil)
		if rows, err = r.scan(); err != nil {
			found(err, nil)
		}
	} else {
		r.expect(end, make([]byte, max(r.size-trailerBytes-end, 0)), found)
	}
	for i := range rows {
		row := &rows[i]
		for _, part := range [][2]int64{{row.offset, partBytes + headBytes}, {row.idsAt(), row.ids}} {
			if _, err := r.part(part[0], part[1]); err != nil {
				found(err, nil)
			}
		}
		if err := r.verifyEntries(row, hashes); err != nil {
			found(err, row)
		}
	}
	for _, row := range rows {
		if _, err := r.part(row.spare, row.ids); err != nil && row.spare != 0 {
			found(err, nil)
		}
	}
}

func (r *reader) verifyEntries(row *row, hash bool) error {
	if !hash {
		_, err := r.part(row.entriesAt(), row.entries)
		return err
	}
	b, err := r.plain(row.entriesAt(), row.entries)
	if err == nil && xxh3.Hash128(b).Bytes() != row.key.Hash {
		err = r.damage(row.entriesAt(), "the entries do not match the hash of their pack")
	}
	return err
}

func (r *reader) expect(offset int64, want []byte, found func(error, *row)) {
	b, err := r.bytes(offset, int64(len(want)))
	if err == nil && !bytes.Equal(b, want) {
		err = r.damage(offset, "unexpected bytes for a pack file")
	}
	if err != nil {
		found(err, nil)
	}
}
