package packs

import (
	"bytes"
	"errors"
	"hash/crc32"

	"github.com/zeebo/xxh3"
)

// Copy is a pack in transit to another file, in this store or another. Its IDs and entries stay compressed.
type Copy struct {
	key          Key
	size         int64
	ids, entries []byte // each is a codec byte followed by the data
}

var errCopy = errors.New("the copied pack does not match its key")

// Copy reads the pack without decompressing it, for transfer to another file or node.
func (r *Record) Copy() (c Copy, err error) {
	c = Copy{key: r.key, size: r.size}
	err = r.read(func(from *reader, at *location) error {
		ids, err := at.readIDs(from.part)
		if err != nil {
			return err
		}
		c.ids = bytes.Clone(ids)
		entries, err := from.part(at.entriesAt(), at.entries)
		c.entries = bytes.Clone(entries)
		return err
	})
	return c, err
}

// Pack is the content of a pack.
type Pack struct {
	Key          Key
	Size         int64 // a caller-defined measure, which Stats sums; with Framed, the length of Entries
	IDs, Entries []byte
	Framed       bool // enables Record.View
	// Blocks, if not nil, has the sizes of the ranges that will be read, whose sum is Size. It needs feature level 6.
	Blocks []int
}

// NewCopy returns the copy of a pack.
func NewCopy(p Pack) (c Copy) {
	c.set(p, new(compressor), Zstd)
	return c
}

// set encodes a pack, and reuses the buffers of c.
func (c *Copy) set(p Pack, with *compressor, how Compression) {
	c.key, c.size, c.ids = p.Key, p.Size, encode(c.ids, p.IDs, true)
	if p.Framed {
		c.entries = with.encodeFrames(c.entries, p, how)
	} else {
		c.entries = encode(c.entries, p.Entries, how != Uncompressed)
	}
}

// Key returns the key of the pack.
func (c Copy) Key() Key { return c.key }

// IDs returns the IDs of the pack.
func (c Copy) IDs() ([]byte, error) { return decode(nil, c.ids) }

// Entries returns the entries of the pack.
func (c Copy) Entries() ([]byte, error) { return decode(nil, c.entries) }

// Bytes returns the encoding that is sent between nodes.
func (c Copy) Bytes() []byte {
	head := row{c.key, c.size, extent{ids: int64(len(c.ids)), entries: int64(len(c.entries))}}
	b := append(append(head.appendHead(make([]byte, 0, headBytes+len(c.ids)+len(c.entries)+4)), c.ids...), c.entries...)
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// ParseCopy decodes the output of Bytes, and verifies that it is the pack with key k. The result aliases b.
func ParseCopy(k Key, b []byte) (Copy, error) {
	end := len(b) - 4
	if end < headBytes || le.Uint32(b[end:]) != crc32.Checksum(b[:end], castagnoli) {
		return Copy{}, errCopy
	}
	head, halves := parseHead(b), b[headBytes:end]
	if head.key != k || head.ids < 1 || head.entries < 1 || head.ids != int64(len(halves))-head.entries {
		return Copy{}, errCopy
	}
	c := Copy{k, head.size, halves[:head.ids], halves[head.ids:]}
	if entries, err := c.Entries(); err != nil || xxh3.Hash128(entries).Bytes() != k.Hash {
		return Copy{}, errCopy
	}
	return c, nil
}
