// Package streams holds ordered entries in packed chunks: the data type behind
// XADD, XRANGE, XDEL and XTRIM. It knows nothing of groups, keys or commands.
//
// A Stream is a sequence of chunks in ID order. The last chunk, the tail, lives in the
// Stream itself and grows. The others are sealed and sit in a B-tree by their first ID. A
// chunk is what Redis calls a node. Approximate trimming removes whole chunks, so their
// boundaries are part of the state: they depend only on the calls and on the Limits given
// to them.
//
// Runs of sealed chunks can become packs (Stream.Pack), whose bytes may leave the memory
// (Pack.Shelve). Packs sit in a second tree, with counters that are enough for lengths and for
// trims of whole packs. Other calls load a pack: its IDs, or its entries. What is removed from
// it later is a bitmap beside it. A stream answers the same with packs as without them, except
// that EntryBytes may differ by the names of one entry for each chunk that has lost entries.
//
// Invariants:
//
//  1. Chunks do not overlap: the IDs of a chunk, tombstones included, lie in [first, last],
//     and last is below the next chunk's first.
//  2. Every chunk has a live entry. A chunk without one is dropped; if it was the tail, the
//     chunk before it becomes the tail. So a stream has a tail exactly when it has entries.
//  3. Bytes once written into a chunk's buffer never change. Slices that a Cursor returned
//     stay valid for ever, and nobody may write to them.
//  4. A sealed *chunk or a tombstone bitmap is changed in place only when its epoch equals
//     its stream's. Otherwise it is copied first. Clone gives both streams a new epoch, so
//     neither changes what they share.
//  5. Among a stream and its clones, only the stream that Clone was called on owns the
//     spare room behind the tail's last byte. The others copy the tail when they append.
//     Successor hands the room on.
//     The chunks of a large stream share a buffer: the next tail begins in the spare room.
//  6. A chunk's first never changes, whatever is deleted, so it can be the key in the tree.
//  7. The limits of a chunk apply to the number and the bytes of all entries that it ever
//     held (total, charged), even after deleted ones were squeezed out. PutBack counts anew.
//  8. Len is the sum of the chunks' live entries. FirstID is the lowest live ID, or 0-0.
//  9. No chunk has an ID above LastID.
//  10. The tail is never in a pack, and the bytes of a pack never change. Invariants 1, 2, 4
//     and 8 hold for packs as for chunks.
//
// Entries of a chunk, one after the other in its buffer:
//
//	body length   uvarint
//	body:
//	  flags       1 byte: 1 = names are those of the first entry, 2 = same ms as first
//	  ms          uvarint, minus first's ms; absent under flag 2
//	  seq         uvarint; under flag 2 minus first's seq
//	  n           uvarint, names and values together; absent under flag 1
//	  length, bytes   of each name and value in turn; under flag 1 of the values only
//	back          size of body length and body, 7 bits a byte, to be read from the right:
//	              the low bits come last, and bit 7 says that more bytes stand to the left
//
// IDs are relative to the chunk's first ID and not to the entry before, so that a walk may
// begin at either end. The encoding is canonical: no number takes more bytes than it needs.
//
// A snapshot of a stream is a header and one block per chunk, in ID order:
//
//	header  version 1 (byte), then uvarints: last ID ms and seq, highest deleted
//	        ID ms and seq, entries added, length, number of chunks
//	block   version 1 (byte), then uvarints: first ms and seq, last ms and seq,
//	        total, charged, count of entries in the buffer, count of tombstones;
//	        when there are tombstones, (count+7)/8 bytes of bitmap, low bit first;
//	        then the buffer, to the end of the block
//
// In a snapshot that names packs, each stands in place of its chunks:
//
//	pack    version 1 (byte), uvarints: group, index and count of its number; its hash
//	        (16 bytes); uvarints: first, last and first live ID, each ms and seq, then live
//	        entries, chunks that have any, their bytes, and the bytes of all its buffers;
//	        then the bitmap of what is gone, in words of 8 bytes, little endian
//
// The entries of a pack are its blocks, each behind its length (uvarint). Its IDs are the same
// blocks, but each entry has one empty name, and as its value two uvarints: the size of the
// real entry in its buffer, and that of its names and values in a reply (Cursor.FramedSize).
//
// There are no checksums here; storage puts one over each block.
//
// Packages groups, rdb, keyspace and commands import this one. It does no I/O but through a Place, reads no
// clock and draws no random number. Only its package slab starts a goroutine. One goroutine
// may use a Stream at a time; see Clone for two.
package streams
