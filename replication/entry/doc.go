// Package entry encodes and decodes the log entries of a partition: batches of requests, each with the process that accepted
// it. It knows nothing of clients, replies or locks, reads no clock and does no I/O.
//
// # Format
//
//	entry    = format (1 byte, 2) level (uvarint) time (8, Unix ms) sized...
//	sized    = length (4) batch
//	batch    = kind ('B' or 'A') node (8) boot (8) number (uvarint) count (uvarint) request...
//	request  = flags (1 byte) way database (uvarint) argc (uvarint) argument... note (with 16)
//	request  = flags (1 byte, with 2) way watches (uvarint) watch... count (uvarint) request...
//	way      = slots (uvarint, with 32) node visit number heard (uvarints, with 64)
//	watch    = database (uvarint) key-length (uvarint) key index (uvarint) ordinal (uvarint)
//	argument = length (uvarint) bytes
//	note     = length (uvarint) bytes
//
// Numbers of 4 and 8 bytes are little endian. Node is the node's id, boot the number of its process's start.
// The flags are: 1 RESP3, 2 a transaction, 4 the request of a woken waiter, 8 a command of the node's own, 16 a note,
// 32 the version of the slots by which it was routed, if that is not 0, 64 the request of a node without a replica.
// A batch of kind 'A' waits for another partition.
// An entry of time 0 has no batches. The log has a checksum for each entry, so there is none here.
//
// Format 1 was written by nodes on their own before there were clusters, and can still be read (old.go). It had its proposer
// behind the time, no length in front of a batch, and kinds of batch of its own for waits and internal commands.
//
// # Invariants
//
//  1. What a release has written can be read for ever: testdata has golden files of each format.
//  2. Any bytes can be read: the result is an entry or ErrInvalid, never a panic, and never more memory than the bytes justify.
//  3. What is read aliases the bytes of the entry. Nothing is copied.
//
// Imported by replication.
package entry
