// Package snapshot stores the snapshots of one Raft group as files in <dir>/snapshots/<group>/.
// A file is written once, and verified before List returns it. The two newest are retained.
// CheckFiles and RecheckNewest find those that are deleted or damaged afterwards.
// The package treats a snapshot as a sequence of opaque sections.
//
// # Invariants
//
//  1. A file with its final name is complete, because it was written under a temporary name
//     and synced before the rename. Any defect found later is corruption, not a torn write.
//  2. Once Commit has returned nil, the snapshot survives any crash.
//  3. A snapshot is removed only after two newer ones are durable and verified. A crash never
//     leaves fewer usable snapshots than before.
//  4. List returns only snapshots that this process has verified completely: while writing
//     them, on receiving them, or by reading the whole file. Candidates guarantees this only
//     for its first result, so that startup need not read the older snapshot.
//  5. A name is never reused, and no snapshot is removed while it is being read, so a reader
//     always sees a single snapshot to its end.
//  6. Reading allocates memory for one body, and never more than the bytes left in the file,
//     even if a length is corrupt. Each length has its own checksum, which is verified before
//     allocating.
//  7. While a snapshot is written, at most one step (128 KiB) is unsynced, because one large
//     sync at the end would delay the log's syncs. If such steps cannot keep up with the log,
//     the step grows to 4 MiB (SetPacer). A Store from OpenUnthrottled has no concurrent
//     log writes, so its Writers never pause and sync only once, at the end.
//
// # Files
//
//	<dir>/snapshots/<group>/<index>-<term>-<n>.snap     at least 20, 20 and 4 digits
//	<dir>/snapshots/<group>/<index>-<term>-<n>.tmp      unfinished; removed by Open
//
// n distinguishes snapshots with the same index and term. Names sort from oldest to newest.
//
// # Format 1
//
// All integers are little endian, and all checksums are CRC32C. A file consists of a header,
// sections and a trailer, with nothing between or after them. No checksum covers data together
// with that data's stored checksum, because the result would be the same for any data.
//
// Header. The first 16 bytes are the same in all future formats.
//
//	 0   8  magic "MILLSNAP"
//	 8   4  format of the file, 1
//	12   4  checksum of bytes 0-12
//	16   4  group
//	20   4  version of the Raft snapshot protocol
//	24   8  index   of the last log entry in the snapshot
//	32   8  term    of that entry
//	40   8  configuration index
//	48   4  format of the sections, which the package keyspace or meta defines
//	52   4  length c of the configuration
//	56   4  checksum of bytes 16-56
//	60   c  configuration
//	60+c 4  tag: checksum of bytes 16-56, configuration
//
// Section, at offset o of the file:
//
//	 0   4  magic "SECT"
//	 4   1  kind
//	 5   3  zeros
//	 8   8  length n of the body
//	16   4  checksum h of tag (4 bytes), o (8 bytes), bytes 0-16
//	20   n  body
//	20+n 4  checksum of h (4 bytes), body
//
// A section is therefore valid only in its own file and at its own offset. It cannot be
// reordered, repeated or copied from another snapshot.
//
// Trailer, at offset o:
//
//	 0   4  magic "TAIL"
//	 4   4  checksum of header bytes 16-56, configuration, and for each section
//	        its bytes 0-16 and body
//	 8   8  number of sections
//	16   8  length of the file
//	24   4  checksum of tag, o, bytes 0-24
//	28   8  magic "SNAPDONE"
//
// The raw form that a leader sends to a follower is the file, byte for byte.
//
// # Use
//
// Imported by replication/raftstore and server. Imports storage/steps and storage/vfs. It starts
// no goroutines. A corrupt file is kept until two newer snapshots are usable (invariant 3), so
// that it can be examined. Files in a newer format are never removed.
package snapshot
