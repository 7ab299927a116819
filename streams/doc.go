// Package streams stores ordered entries in compactly encoded chunks. It is the data type behind XADD, XRANGE, XDEL and XTRIM, and is
// independent of consumer groups, keys and commands.
//
// A Stream is a sequence of chunks in ID order. The last chunk, the tail, is embedded in the Stream and receives appends. The other
// chunks are sealed and stored in a B-tree keyed by first ID. A chunk is what Redis calls a node. Approximate trimming removes whole
// chunks, so chunk boundaries are part of the state: they depend only on the sequence of calls and on the Limits passed in.
//
// Consecutive sealed chunks can be grouped into packs (Stream.Pack), whose bytes can be offloaded to tiered storage (Pack.Shelve).
// A stream has an index of its packs, with enough counters to compute lengths and to trim whole packs. Other calls load either the IDs
// or the full entries of a pack. Entries removed after packing are recorded in a separate bitmap. Packing does not change any result,
// except that EntryBytes may differ by the field names that the entries of a chunk shared with a deleted one.
//
// A PackBuilder creates shared packs instead. They consist of blocks, which may belong to different streams, and which are loaded
// separately. To its stream, a block is like a small pack. A shared pack can also hold the last chunk of a stream. That closes the
// chunk early, which changes Chunks, EntryBytes and approximate trims. A stream without chunks in memory has a compact form, Idle.
//
// Invariants:
//
//  1. Chunks do not overlap: the IDs of a chunk, tombstones included, lie in [first, last], and last is below the next chunk's first.
//  2. Every chunk has a live entry. A chunk without one is dropped; if it was the tail, the previous chunk becomes the tail. So a
//     stream with entries has a tail, unless its last chunk is in a shared pack.
//  3. Bytes written to a chunk's buffer never change. Slices returned by a Cursor stay valid indefinitely and must not be modified.
//     Only Cursor.Scan and Stream.Borrow shorten their life.
//  4. A sealed *chunk or a tombstone bitmap is modified in place only if its epoch equals the stream's epoch. Otherwise it is copied
//     first. Clone gives both streams a new epoch, so neither modifies shared data.
//  5. Among a stream and its clones, only the stream that Clone was called on owns the spare capacity of the tail's buffer. The clones
//     copy the tail when they append. Successor transfers that ownership. The chunks of a large stream share a buffer: the next tail
//     starts in the spare capacity.
//  6. A chunk's first ID never changes, even if that entry is deleted, so it can be the key in the tree.
//  7. The limits of a chunk apply to the number and size of all entries that it ever held (total, charged), even after compaction has
//     removed the deleted ones. PutBack resets these counters.
//  8. Len is the sum of the chunks' live entries. FirstID is the lowest live ID, or 0-0.
//  9. No chunk has an ID above LastID.
//  10. The tail is never in a pack, and the bytes of a pack never change. Invariants 1, 2 and 8 hold for packs as for chunks.
//
// The entries of a chunk are stored back to back in its buffer, each encoded as:
//
//	body length   uvarint
//	body:
//	  flags       1 byte: 1 = names are those of the first entry, 2 = same ms as first
//	  ms          uvarint, minus first's ms; absent under flag 2
//	  seq         uvarint; under flag 2 minus first's seq
//	  n           uvarint, names and values together; absent under flag 1
//	  length, bytes   of each name and value in turn; under flag 1 of the values only
//	back          size of body length and body, 7 bits per byte, read from the right:
//	              the low bits come last, and bit 7 is set if more bytes are to the left
//
// IDs are relative to the chunk's first ID rather than to the previous entry, so that iteration can start at either end. The encoding
// is canonical: every number uses the fewest bytes possible.
//
// A snapshot of a stream is a header and one record per chunk, in ID order:
//
//	header  version 1 (byte), then uvarints: last ID ms and seq, highest deleted
//	        ID ms and seq, entries added, length, number of chunks
//	chunk   version 1 (byte), then uvarints: first ms and seq, last ms and seq,
//	        total, charged, count of entries in the buffer, count of tombstones;
//	        when there are tombstones, (count+7)/8 bytes of bitmap, low bit first;
//	        then the buffer, to the end of the record
//
// In a snapshot that references packs, one record per pack replaces the pack's chunks:
//
//	pack    version 1 (byte), uvarints: group, index and count of its number; its hash
//	        (16 bytes); uvarints: first, last and first live ID, each ms and seq, then live
//	        entries, chunks with a live entry, bytes of the live entries, bytes of all buffers;
//	        then the bitmap of removed entries, in words of 8 bytes, little endian
//
// Up to 32 consecutive blocks of shared packs have one record. It is version 2 (byte), and then these uvarints for each block:
//
//	pack    its position among the snapshot's shared packs, from 1; for a new pack 0, its number and hash as above, and its size
//	length  of the following fields
//	first   ms, minus that of the previous block's last ID in the record; seq
//	flags   byte: 128 = last is first, with one entry; 64 = edited
//	range   offset and size in the entries half; size minus bytes of the live entries
//	last    ms minus first's, seq; live entries; chunks with a live entry; all absent under flag 128
//	edited  first and last live ID, like last; then the bitmap as above; all present only under flag 64
//
// A pack has two encodings, called halves. The entries half consists of the pack's encoded chunks, each prefixed with its length (uvarint).
// The IDs half has the same chunks, but each entry has one field with an empty name, whose value is two uvarints: the encoded size of
// the real entry, and the size of its names and values in a reply (Cursor.FramedSize). The entries half of a shared pack is the
// concatenation of those of its blocks. Its IDs half is a zero byte, and then for each block the lengths of both halves (uvarints,
// entries first) and the IDs half.
//
// These formats have no checksums; package storage adds them.
//
// Packages groups, rdb, keyspace and commands import this package. It does no I/O except through a Place, and uses neither a clock nor
// random numbers. Only the subpackage slab starts a goroutine. A Stream is not safe for concurrent use; see Clone.
package streams
