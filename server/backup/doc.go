// Package backup reads and writes backup files. A backup holds the state of all partitions at one consistent cut.
//
// # Format 1
//
//	head      the text "MILLRACE BACKUP 1 ", the Head as JSON, a line feed: `head -1 FILE` shows it
//	records   compressed with S2, in its framing format, with a checksum for each block
//
// From version 0.4.0 on, in all formats, the last field of the JSON is "crc32c": the CRC32C of the line before that field's comma, as
// 8 hex digits. A head without the field is accepted.
//
// A record is a kind (byte), a length (uvarint) and a body:
//
//	0xE1  start of a partition: its number (uvarint), and the index of its last applied log entry (uvarint)
//	0xE2  end of file: the number of preceding records (uvarint), and their digest (8 bytes, little endian)
//	others  a section of the partition's snapshot, in snapshot order
//
// The digest is the XXH64 of all records before the end record, so a truncated or spliced file has no valid end record. A body is read
// in chunks, so a corrupt length cannot allocate much more memory than the file has data.
//
// # Format 2
//
// A backup of streams with cold entries begins with "MILLRACE BACKUP 2 ". The packs of a partition precede its sections:
//
//	0xE3  a pack, as exported by server/partitions/tiered
//
// # Format 3
//
// A backup that is not self-contained begins with "MILLRACE BACKUP 3 ". If the head has a key, everything after the first line is
// encrypted with age. If the head names a pack directory, the packs are separate files in it (see package archive), and this record
// replaces them:
//
//	0xE4  names of packs, 32 bytes each
//
// The package does not interpret the sections and reads no clock. Imported by server/assembly.
package backup
