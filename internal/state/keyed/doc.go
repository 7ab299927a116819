// Package keyed is the index of a stream's entries by the value of one field, their key. A stream
// with COMPACTBY indexes all entries that have a key. One with UNIQUEBY indexes its open jobs.
//
// The index has two parts. The ledger lists the indexed entries in ID order, each with a state and a
// position that never changes. The table maps the hash of each key to the position of its latest
// entry. A deletion or trim knows only IDs, so it changes only the ledger. That leaves stale rows in
// the table, which lookups ignore and later calls sweep.
//
// Background work runs in bounded steps: a scan indexes the entries from before the setting, and a
// pass over the ledger compacts entries or closes jobs.
//
// Invariants:
//
//  1. Each entry of the ledger is in the stream. The caller reports every deletion, and no lookup
//     reads the stream.
//  2. Exactly one row of the table has the position of each latest entry, which may be a tombstone.
//  3. A replaced entry never becomes the latest again.
//  4. A tombstone is ripe only if no earlier entry of its key is left. Only a pass that began after
//     the tombstone was added can tell: it has deleted all those entries, or marked them as held.
//  5. Positions, stale rows and the shapes of both parts differ between replicas. No result, budget
//     or encoding depends on them.
//  6. A node or block is modified in place only if it has the epoch of its owner. Clone gives both
//     indexes a new epoch.
//
// # Formats
//
// Numbers are uvarints, times are in Unix ms, strings are length-prefixed, and an ID is two numbers.
//
//	settings  flags (byte: 1 unique, 2 compacted, 4 with a delay, 8 with tombstones), field,
//	          delay, tombstone field
//	header    version 1 (byte); flags (byte: 1 complete, 2 in a scan, 4 in a pass, 8 that pass repeats,
//	          16 a group holds it back, 32 one held back the previous pass); next ID of the scan;
//	          next and last ID of the pass; the names of both groups; entries that the pass has kept,
//	          and its due time; end of the previous pass, and the pause after it; duplicates; number
//	          of entries; entries added to the stream that the steps so far have made up for
//	entries   1 (byte), then up to 1024 times: ID with ms relative to the previous one, state (byte),
//	          and unless it is a latest entry or an unripe tombstone, its tag (4 bytes, little endian)
//	keys      2 (byte), then up to 1024 times in ascending order: key (16 bytes, big endian), ID
//
// Packages keyspace and commands import this package. It does no I/O except through a stream, and
// uses neither a clock nor random numbers. An Index is not safe for concurrent use; see Clone.
package keyed
