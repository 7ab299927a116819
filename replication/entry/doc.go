// Package entry encodes and decodes the log entries of a partition. An entry holds batches of requests, each tagged with the process
// that accepted it. The package knows nothing of clients, replies or locks, reads no clock and does no I/O.
//
// # Format
//
//	entry    = format (1 byte, 2) level (uvarint) time (8, Unix ms) sized...
//	entry    = format (1 byte, 3) level (uvarint) time (8, Unix ms) steps (uvarint) sized...
//	sized    = length (4) batch
//	batch    = kind ('B' or 'A') node (8) boot (8) number (uvarint) count (uvarint) request...
//	request  = flags (1 byte) routing database (uvarint) argc (uvarint) argument... note (with 16)
//	request  = flags (1 byte, with 2) routing watches (uvarint) watch... count (uvarint) note (with 16) request...
//	routing  = slots (uvarint, with 32) node session number heard (uvarints, with 64; see Forwarded)
//	watch    = database (uvarint) key-length (uvarint) key index (uvarint) ordinal (uvarint)
//	argument = length (uvarint) bytes
//	note     = length (uvarint) bytes
//
// Numbers of 4 and 8 bytes are little endian. Node is the node ID, and boot is the boot number of its process. The flags are: 1 RESP3,
// 2 transaction, 4 retry of a blocked request, 8 internal command, 16 has a note, 32 has the slot assignment version by which it was
// routed (omitted if 0), 64 forwarded by a node without a replica. A batch of kind 'A' depends on another partition. An entry with
// time 0 has no batches. The log checksums each entry, so this format has no checksum.
//
// The flag 128 needs feature level 7. A command in a transaction that has it runs as outside a transaction; if it would block, the
// transaction ends before it. A transaction that has it runs only if the previous transaction of its batch has run to its end.
//
// Format 3 is used once the partition's clock has been stepped, which needs feature level 6. So does the note of a transaction.
//
// Format 1 was written by standalone nodes before clustering existed, and can still be read (old.go). It has the proposer after the
// time, no length prefix on batches, and separate batch kinds for waits and internal commands.
//
// # Invariants
//
//  1. Entries written by any release remain readable forever: testdata has golden files for each format.
//  2. Decoding is safe for any input: it returns an entry or ErrInvalid, never panics, and allocates memory only in proportion to the
//     input.
//  3. Decoded values alias the bytes of the entry. Nothing is copied.
//
// Imported by replication.
package entry
