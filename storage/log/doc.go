// Package log implements a node's write-ahead log. The entries, terms, votes, truncations and
// resets of all its Raft groups go through one writer, so that all waiting callers share the
// next write and the next sync (group commit).
//
// # Invariants
//
//  1. Acknowledged writes are durable when the call returns: all writes in SyncAlways mode,
//     and terms and votes in every mode.
//  2. A segment's first frame holds the state of every group (term, vote, first and last
//     index, and the term before the first index). Any suffix of the segments is therefore a
//     complete log, and deleting older segments loses no vote.
//  3. A valid first frame is written only after the previous segment was synced up to the end
//     offset recorded in that frame.
//  4. A segment that Open recovered is never appended to.
//  5. A frame is valid only at its own offset, in the segment with its number, with the salt
//     of the file's current incarnation, and with a matching checksum. Neither stale frames
//     in a recycled file nor frame-like bytes inside a value can be mistaken for a frame.
//  6. Segments are removed oldest first, and each removal is synced before the next, so the
//     segment numbers have no gap.
//  7. A group's entries have consecutive indexes. An empty group may start at any index.
//     Entries below FirstIndex are readable while their bytes exist.
//  8. After a failed write or sync, nothing more is written or acknowledged.
//  9. Entries leave a reserve at the end of each segment, so that votes and truncations can
//     be written when there is no disk space for another segment.
//  10. A batch holds at most one request per group, so each request is validated against
//     state that is already written and published.
//
// # Files
//
//	000042.seg   a segment; the one with the highest number is active
//	spare.seg    the file that becomes the next segment: zeros, or an old segment
//
// A segment is a fully preallocated file of Options.SegmentBytes. A larger frame gets a file
// of the size that it needs, which is not recycled. Open truncates the previously active
// segment to its end and starts a new one. If there is no disk space for a regular segment,
// the new one is only large enough for votes and the first entries of terms.
//
// # Format
//
// Integers are little-endian. Each frame starts at a multiple of 8, with zero padding between
// frames. Writes cover whole 4096-byte pages: the rest of the last frame's page is zero, and
// the content after that page is undefined.
//
//	frame
//	  0  4  magic "MRLF"
//	  4  4  CRC32C of the whole frame, these four bytes taken as zero
//	  8  4  length: header and body
//	 12  1  kind
//	 13  3  zero
//	 16  8  number of the segment
//	 24  8  salt of the segment's incarnation, random
//	 32  8  offset of the frame in the file
//	 40  8  synced: the segment was known to be durable up to this offset
//	 48  4  group
//	 52  4  count
//	 56  8  index
//	 64     body
//
//	kind 1  first           count: groups
//	  0  4  format version, 1
//	  4  4  zero
//	  8  8  end of the log in the previous segment, 0 if there never was one
//	        then each group, by number:
//	          0  4  group
//	          4  8  first index
//	         12  8  last index; first-1 when the group is empty
//	         20  8  term of the entry before the first, 0 when unknown
//	         28     state as in kind 3
//	kind 2  entries         count: entries; index: of the first one
//	        entry headers, then each entry's extensions and data; an entry header:
//	          0  8  term
//	          8  8  appended at, unix ns
//	         16  4  length of the data
//	         20  3  length of the extensions
//	         23  1  type
//	kind 3  state
//	  0  8  term
//	  8  8  term of the vote
//	 16  4  length of the candidate
//	 20     candidate voted for
//	kind 4  truncate-front  index: the new first index; body: 8 bytes, the term before it
//	kind 5  truncate-back   index: this entry and those after it are dropped
//	kind 6  reset           index: last index of a snapshot; body: 8 bytes, its term
//	kind 7  mark            sync mark with no body; only its synced offset matters
//
// The page after a sync mark begins with a copy of it, if the segment has such a page. The
// copy has its own offset, and all bits of its salt are inverted. Later frames overwrite it.
//
// # Recovery
//
// Open reads the log up to the first invalid frame. The log is corrupt, and Open changes
// nothing, if a later frame with the same salt, or the copy of a mark, records that the invalid
// bytes were synced, or if the first frame of a later segment records that the segment ends after them. Otherwise
// the frame is the torn tail of an unacknowledged write, and Open truncates it.
//
// # Syncs
//
// For each sync, sync_test.go has a test that fails without it.
//
// The caller must lock the directory. Imported by replication/raftstore, server and
// messaging/outbox. The log depends on no Raft library, knows no commands, and treats entries
// as opaque.
package log
