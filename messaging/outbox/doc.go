// Package outbox stores messages in a folder of this machine, and forwards them to a messaging system when that answers. So a
// program can publish while the system is down or out of reach. docs/build/patterns.md says when that helps.
//
// Invariants:
//
//  1. When Publish returns nil, the messages are synced to the disk. They stay there until the target has confirmed them, or the
//     program has settled them after the target had refused them.
//  2. Messages go to the target in their order and with their IDs. Those that it refuses for good are put aside, and the others
//     go on.
//  3. After a crash some messages may be forwarded again, under the same IDs.
//  4. At most one process uses a folder. After a failed write or sync the outbox takes no more messages, as it is not known what
//     is on the disk. The next Open finds out.
//
// # Files
//
// The folder has the segments of a storage/log, and LOCK, which is locked while a process uses the folder. The log has two groups:
// 1 for the messages that wait, 2 for the refused ones. The type of a log entry is the version of its format, 1 or 2. The data of
// an entry is what one call of Publish has stored:
//
//	text      why the target has refused the messages; empty while they wait
//	uvarint   how many messages follow; of each:
//	  text    ID, topic, key, value
//	  varint  time, unix ns
//	  uvarint how many headers follow, sorted by name; of each: text name, text value
//	  text    format 2 only: DedupKey
//	  uvarint format 2 only: how many repeated headers follow, sorted by name; of each: text name, uvarint count, that many texts
//
// A text is its length as uvarint, and its bytes. An entry has format 2 only if one of its messages needs it.
//
// The log of the server does what is needed here: each frame has a checksum and belongs to its place, a torn end is cut off, a
// failed sync is final, and a full disk loses nothing. It brings only storage/vfs and golang.org/x/sys into a program, and nothing
// else of the server. Its DESIGN.md says what tidwall/wal lacks.
//
// It imports messaging, storage/log and storage/vfs.
package outbox
