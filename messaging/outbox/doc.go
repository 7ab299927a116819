// Package outbox implements store-and-forward publishing: it stores messages in a local directory, and forwards them to a messaging
// system when that is available. A program can thus publish while the system is down or unreachable. See messaging/README.md for
// when that is useful.
//
// Invariants:
//
//  1. When Publish returns nil, the messages are synced to disk. They stay there until the target has confirmed them or, if the target
//     rejected them, until the program has disposed of them with Refused.
//  2. Messages are forwarded in order and with their IDs. Messages that the target rejects permanently are set aside, and do not block
//     the others.
//  3. After a crash some messages may be forwarded again, with the same IDs. The outbox asks the target
//     to remember them for a day.
//  4. At most one process uses a directory. After a failed write or sync the outbox accepts no more messages, because the state of the
//     disk is unknown. The next Open recovers it.
//
// # Files
//
// The directory holds the segments of a storage/log, and LOCK, which is locked while a process uses the directory. The log has two
// groups: 1 for waiting messages, and 2 for rejected ones. The type of a log entry is its format version, 1 or 2. The data of an entry
// is what one call of Publish has stored:
//
//	text      why the target rejected the messages; empty while they wait
//	uvarint   how many messages follow; of each:
//	  text    ID, topic, key, value
//	  varint  time, unix ns
//	  uvarint how many headers follow, sorted by name; of each: text name, text value
//	  text    format 2 only: DedupKey
//	  uvarint format 2 only: how many repeated headers follow, sorted by name; of each: text name, uvarint count, that many texts
//
// A text is its length as a uvarint, followed by its bytes. An entry has format 2 only if one of its messages needs it.
//
// The server's log provides what is needed here: each frame has a checksum and is tied to its position, a torn tail is truncated, a
// failed sync is final, and a full disk loses nothing. It adds only storage/vfs and golang.org/x/sys to a program's dependencies, and
// nothing else of the server. Its DESIGN.md explains what tidwall/wal lacks.
//
// It imports messaging, marks, storage/log and storage/vfs.
package outbox
