// Package idmp records which idempotent IDs (iids) the producers of a stream have used, and for which entries. XADD with IDMP or
// IDMPAUTO uses it to find the entry that an earlier identical call has added. The package is independent of keys and commands, and
// uses only the ID type of package streams.
//
// A Producers keeps a FIFO queue of records (iid, entry ID) for each producer ID (pid). A producer that exceeds the maximum number of
// records loses its oldest. A record also expires after the configured duration, counted from when it was recorded. In logs of level
// 1, the duration counts from the milliseconds of the entry's ID, which may be far ahead of the clock.
//
// Find checks expiry against the time that the caller passes, and never returns an expired record. Forget removes expired records, a
// bounded number at a time.
//
// Invariants:
//
//  1. The records of a producer are ordered by sequence number, which is unique within a Producers. Only the order is replicated, not
//     the numbers.
//  2. A record is live if byIID has a row with its iid's hash and its sequence number, and dead otherwise. A record dies when its
//     producer records the same iid again. So the last record of a queue is live.
//  3. Every producer has at least one record, and at most MaxSize live records.
//  4. byAge has a row for every producer, with the time of its first record, dead or live.
//  5. Bytes written to a block's buffer never change, and a sealed block is immutable. A producer whose token differs from that of its
//     tracked is shared with a clone, and is copied before its first modification.
//  6. The result of every call depends only on the preceding calls, even across a snapshot. Hashes only speed up the search: iids are
//     compared in full.
//
// The records of a block are stored back to back in its buffer, each encoded as:
//
//	sequence  uvarint, minus the first record's
//	ms        varint, minus the first record's
//	seq       uvarint
//	ahead     uvarint, by how many milliseconds the ID was ahead of the clock
//	length    uvarint
//	iid
//
// A snapshot is a header followed by blocks. The producers are in byte order of their pids, and the records of each producer in queue
// order:
//
//	header  version (byte: 2 if the ahead of any record is not 0, else 1), then uvarints: duration
//	        in seconds, maximum, iids ever added, duplicates seen, number of producers, number of
//	        records
//	block   uvarint length of the pid, pid, then records to the end: uvarints ms, seq, in
//	        version 2 ahead, length of the iid; then the iid
//
// Version 3 is like version 2. It is used if Shift has moved a record past the time of its ID; ahead is then negative, modulo 2^64.
//
// The format has no checksums; package storage adds one per block.
//
// Packages keyspace and commands import this package. It does no I/O, starts no goroutines, and uses neither a clock nor random
// numbers. Hashes are SHA-256, so that clients cannot slow down searches with colliding iids. A Producers is not safe for concurrent
// use; see Clone.
package idmp
