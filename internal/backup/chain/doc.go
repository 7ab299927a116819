// Package chain reads and writes the files of an archived log. They are numbered from 1 on, and each has what all partitions have logged
// behind the file before. A store takes a name once, so a chain has one end: the writer of the next file decides how history goes on.
//
// # Format 1
//
//	head  "MILLRACE LOG 1 ", the CRC32C of the JSON as 8 hex digits, a space, the Head as JSON, a line feed: `head -1 FILE` shows it
//	body  the entries, as a frame of zstd or a stream of S2, as the head says; encrypted by age if the head has a key
//
// The entries are those of the head's partitions, in that order. Each is its term (uvarint), its type (byte), the length of its data
// (uvarint) and the data, as the log of a node has them. The head has the SHA-256 of the body as it is stored, and that of the first line
// of the file before. So one line vouches for the whole chain in front of it, and no key is needed to verify that.
//
// # Invariants
//
//  1. A partition's entries go on where they have ended in the file before. The exceptions say so: behind a Gap they go on later, and a
//     Takeover drops those behind the last moment.
//  2. A moment is a position of each partition. It has all that was acknowledged before its time, no effect without its cause, and each slot
//     in one partition. A moment is never dropped, and no later one is behind it in any partition.
//  3. Any bytes can be read: the result is a file or an error, and takes no more memory than a sound head says.
//
// The package does no I/O, and does not know what entries mean. Imported by backup/archive and the packages of server.
package chain
