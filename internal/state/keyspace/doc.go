// Package keyspace holds the state of one partition: its databases, their keys with deadlines and versions, and the values (strings,
// lists, hashes, sets, sorted sets, and streams with consumer groups and producers). It also provides point-in-time views of that
// state, and writes and restores snapshots. The first partition also stores the users. Every partition stores the scripts that have
// run on it, and all function libraries.
//
// Invariants:
//
//  1. The keys of a database are stored in a tree ordered by the slot of their name, hash and name. This order must never change
//     (position.go), and does not depend on the database's Mode.
//  2. The key tree and the deadline tree hold the same *Key for a key.
//  3. Data visible to a view never changes. Taking a view copies the roots of the trees and increments the state's epoch. A Key,
//     collection, StreamValue or group from an earlier epoch is cloned before its first modification, and the clone replaces it
//     everywhere. GetForWrite, StreamForWrite and GroupForWrite do this. The caller may modify their results until the next Begin or
//     View.
//  4. Views do not use the deadline tree, so it is not copied on write.
//  5. The deadline tree holds exactly the keys that have a deadline, and the hashes that have field deadlines, under their earliest
//     one. The state caches the earliest deadline of all.
//  6. A key is expired by a log entry (ExpireDue) or while a command is being applied (GetForWrite), never by a read. Keys expire in
//     order of deadline, then database, then invariant 1. The same holds for hash fields: all due fields of a hash expire together,
//     and until then readers skip them.
//  7. The memory of a database is the sum of what keyMemory, the collections, the streams and the groups report for its keys, as of
//     the last Begin. Each value returned for writing since then appears exactly once in State.changes.
//  8. Snapshot writes the same sections for equal states. Restore rejects sections whose keys, order or counts Snapshot cannot have
//     written.
//  9. A stream that remembers idempotent IDs is in its database's maintenance queue, under the time maintenanceAt. Replicas may
//     schedule maintenance at different times: only the effect of Forget is replicated, and the log names the streams to maintain.
//  10. The StreamSums of a database are the totals of its streams as of the last Begin, and the database lists the streams that have
//     entries in memory, and those that have groups. Whether a stream is idle (idle.go) is not part of the replicated state.
//  11. A key that migrates to another state in a MigrationBatch is unchanged, including its version. No two modifications of a key
//     give it the same version, even if different states apply them.
//
// Only one goroutine may modify a State. Any number of goroutines may read it while that goroutine is idle; Memory, NextDeadline,
// NextMaintenance and Overdue also count as reads. A View may be read while the State is being modified.
//
// A snapshot is a sequence of sections. Integers are varints; s marks signed ones:
//
//	header  version (byte: 2, or 3 when there are users, scripts or libraries, or 4 when there are packs, or 5 when there are
//	        topics, or 6 when there are shared packs, or 7 when there are modes, or 8 when there is a Broadcast), number of databases,
//	        number of settings (4), then
//	        stream-node-max-bytes s, stream-node-max-entries s,
//	        stream-idmp-duration s, stream-idmp-maxsize s
//	holding  once the partition has taken part in a slot migration: first slot, end, version, group, the exported
//	        batch (operation, version), its time, the imported batch (operation, version), its log index, the closed operation
//	modes   for each database whose Mode is not zero: number, version, unsharded (byte, 0 or 1)
//	broadcast  number, committed number; while a command is prepared: database, fence (byte, 0 or 1), length-prefixed arguments
//	scarce  MaxBacklog, unless it is 0; from feature level 8 on
//	users   length-prefixed users in order of name, each: length of the
//	        name, name, rules; about 256 KiB per section
//	user history  like users, with the keys and values of UserHistory; from feature level 10 on
//	scripts  length-prefixed scripts in order of hash, each: log index of the last
//	        use (0: kept until SCRIPT FLUSH), hash in 40 characters, text; about 256 KiB per section
//	libraries  length-prefixed libraries in order of name, each: length of the
//	        name, name, source; about 256 KiB per section
//	then for each key, by database and in the order of invariant 1:
//	key     database, kind (byte: 1 stream, 2 string, 3 string that is never treated
//	        as an integer, 4 string modified in place), deadline in ms s (0 none),
//	        index and ordinal of its version, then the name to the end
//	string  the value
//	or
//	rows    length-prefixed rows of a list, hash, set or sorted set (kinds 5 to 8, plus 16 if it is large),
//	        as encoded by package collections; for a large one, about 256 KiB per section
//	members the members of a large sorted set again, in order of hash
//	or
//	stream  header as encoded by package streams
//	chunk   one chunk of 256 KiB or more
//	chunks  smaller chunks, length-prefixed; about 256 KiB per section
//	packs   length-prefixed pack references in place of their chunks, interleaved with the chunks in ID order
//	and, unless the limits are Redis' defaults and no producer was ever seen:
//	producers  header as encoded by package idmp
//	iids    its blocks, length-prefixed; about 256 KiB per section
//	then, if present:
//	retention  acked (byte, 0 or 1), then s: max length, bytes, age, and the length and the
//	        bytes at which new entries are rejected; -1 is no limit. From feature level 7 on, it may end
//	        with the settings of package keyed
//	scheduled  length-prefixed entries as encoded by package scheduled; about 256 KiB per section
//	names   length-prefixed blocks of groups.JobNames, from feature level 7 on; about 256 KiB per section
//	index   header as encoded by package keyed, if the retention has its settings
//	indexed  its blocks, length-prefixed; about 256 KiB per section
//	trimmed  both parts of TrimmedBelow, unless it is zero; from feature level 8 on
//	workflows  length-prefixed blocks of package workflow, from feature level 9 on; about 256 KiB per section
//	and for each group, in byte order of the names:
//	group   length of the name, name, header as encoded by package groups
//	blocks  its blocks, length-prefixed; about 256 KiB per section
//	then, for a part of a topic, one of:
//	topic   its Definition, as encoded by package topic
//	shard   its Shard, likewise
//	finally
//	end     number of keys, number of sections before this one
//
// The format has no checksums; package storage adds one per section. Version 1, which can still be read, has only the first two
// settings and no producers.
//
// Packages commands and server import this package. It does no I/O, starts no goroutines, and uses neither a clock nor random numbers.
package keyspace
