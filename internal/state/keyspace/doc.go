// Package keyspace is the state of one partition: databases, their keys with deadlines and
// versions, strings, lists, hashes, sets, sorted sets, and streams with consumer groups and producers. It also has views of
// that state, and writes and restores snapshots. The first partition also has the users. Each has the scripts
// that were run on it, and all libraries of functions.
//
// Invariants:
//
//  1. The keys of a database stand in a tree in the order of slot, hash and name. That
//     order is fixed for ever (position.go).
//  2. The tree of keys and the tree of deadlines hold the same *Key for a key.
//  3. What a view can see never changes. Taking a view copies the roots of the trees and
//     raises the state's epoch. A Key, collection, StreamValue or group of an earlier epoch is cloned
//     before its first change, and the clone replaces it everywhere. GetForWrite,
//     StreamForWrite and GroupForWrite do that. The caller may change what they return
//     until the next Begin or View.
//  4. A view does not need the deadlines, so they are not copied on write.
//  5. The tree of deadlines holds exactly the keys with a deadline, and the hashes with fields that have one, under the
//     earliest. The state knows the earliest of all.
//  6. A key expires by a log entry (ExpireDue) or under a command that is being applied
//     (GetForWrite), never under a read. Keys expire in the order of deadline, database,
//     then invariant 1. The same holds for fields of hashes: all that are due at a hash expire together, and until then
//     readers pass over them.
//  7. The memory of a database is the sum of what keyMemory, the collections, the streams and the
//     groups report for its keys, as of the last Begin. One that was handed out for writing since then is on the
//     list of changes, once.
//  8. Snapshot writes the same sections for equal states. Restore refuses sections whose
//     keys, order or counts Snapshot cannot have written.
//  9. A stream that remembers idempotent IDs stands in its database's tree of looks, under
//     the time lookedAt. Replicas may plan a look for different times: only the effect of
//     Forget is replicated, and the log names the streams to look at.
//  10. The StreamSums of a database are those of its streams as of the last Begin, and it lists
//     the streams that have packs or are worth packing.
//  11. A key that moves to another state in a parcel is the same there, with its version. No two changes of a key give it the
//     same version, whichever states make them.
//
// One goroutine changes a State. Any number of goroutines may read it while that one stands
// still; Memory, NextDeadline, NextLook and Overdue are reads too. A View may be read while
// the State changes.
//
// A snapshot is a sequence of sections. Integers are varints; s marks signed ones:
//
//	header  version (byte: 2, or 3 when there are users, scripts or libraries, or 4 when there are packs), number of databases, number of settings (4), then
//	        stream-node-max-bytes s, stream-node-max-entries s,
//	        stream-idmp-duration s, stream-idmp-maxsize s
//	holding  once the partition was told to give or take slots: first slot, end, version, group, the parcel
//	        given (order, version), its time, the parcel taken (order, version), its log entry, the closed order
//	users   users in the order of their names, each behind its length: length of the
//	        name, name, rules; some 256 KiB together
//	scripts  scripts in the order of their hashes, each behind its length: log entry in which it was last
//	        used (0: it stays until SCRIPT FLUSH), hash in 40 letters, text; some 256 KiB together
//	libraries  libraries in the order of their names, each behind its length: length of the
//	        name, name, source; some 256 KiB together
//	then for each key, by database and in the order of invariant 1:
//	key     database, kind (byte: 1 stream, 2 string, 3 string that is never taken
//	        for an integer, 4 string changed in place), deadline in ms s (0 none),
//	        index and ordinal of its version, then the name to the end
//	string  the value
//	or
//	rows    of a list, hash, set or sorted set (kinds 5 to 8, 16 more when it is large), in the form of package
//	        collections, each behind its length; of a large one some 256 KiB together
//	members the members of a large sorted set once more, in the order of their hashes
//	or
//	stream  header as of package streams
//	chunk   one chunk, when it is of 256 KiB or more
//	chunks  smaller ones, each behind its length; some 256 KiB together
//	packs   packs in place of their chunks, in the order of IDs among those; each behind its length
//	and, unless the limits are Redis' and no producer was ever seen:
//	producers  header as of package idmp
//	iids    its blocks, each behind its length; some 256 KiB together
//	then, as far as there are any:
//	retention  acked (byte, 0 or 1), then s: max length, bytes, age, and the length and the
//	        bytes from which on entries are refused; -1 is no limit
//	scheduled  entries to come as of package scheduled, each behind its length; some 256 KiB
//	        together
//	and for each group, in byte order of the names:
//	group   length of the name, name, header as of package groups
//	blocks  its blocks, each behind its length; some 256 KiB together
//	finally
//	end     number of keys, number of sections before this one
//
// There are no checksums here; storage puts one over each section. Version 1, which is
// read too, has the first two settings only and no producers.
//
// Packages commands and server import this one. It does no I/O, starts no goroutine, reads
// no clock and draws no random number.
package keyspace
