// Package chain reads and writes the files of an archived log. Files are numbered from 1, and each holds the entries that all
// partitions have logged since the previous file. A store accepts each name only once, so a chain has a single end: whoever writes the
// next file decides how the history continues.
//
// # Format 1
//
//	head  "MILLRACE LOG 1 ", the CRC32C of the JSON as 8 hex digits, a space, the Head as JSON, a line feed: `head -1 FILE` shows it
//	body  the entries, as a zstd frame or an S2 stream, as specified in the head; encrypted with age if the head has a key
//
// The entries are grouped by partition, in the order of the head. Each entry is its term (uvarint), its type (byte), the length of its
// data (uvarint) and the data, as in a node's log. The head holds the SHA-256 of the stored body and the SHA-256 of the previous
// file's first line. The files thus form a hash chain, which can be verified without a key.
//
// # Invariants
//
//  1. A partition's entries continue where they ended in the previous file. The exceptions are marked in the head: after a Gap the
//     entries resume at a later index, and a Takeover discards the entries after the last recovery point.
//  2. A recovery point (Moment) is a consistent cut: one log position per partition. It includes every write acknowledged before its
//     time and no effect without its cause, and each slot is in exactly one partition. A recovery point is never discarded, and
//     positions never decrease from one recovery point to the next. Times decrease only where Moment.Steps increases.
//  3. Decoding is safe for any input: it returns a file or an error, and allocates no more memory than a valid head declares.
//
// The package does no I/O and does not interpret entries. Imported by backup/archive and the packages of server.
package chain
