// Package packs stores cold stream entries on disk, in <dir>/packs/. A pack is two opaque byte
// strings under a key: its entries and its IDs. A file is written once and removed as a whole.
//
// # Invariants
//
//  1. A file with its final name is complete, because it was written under a temporary name,
//     synced and read back before the rename. Any defect found later is corruption, not a torn
//     write.
//  2. Once Commit has returned nil, the packs survive any crash.
//  3. A Record is readable as long as it is referenced, even after Sweep or Compact has removed
//     its file. Only Purge.Erase ends that, for swept packs.
//  4. Bytes that fail their checksum are never returned. The error names the file and offset.
//  5. Only Sweep drops a pack. Compact removes a file only after its packs are durable in
//     another file. If a crash leaves a pack in two files, the newer file wins. A file with a
//     corrupt table is kept, unless it is condemned and no pack is missing.
//
// # Format 1
//
//	<dir>/packs/000042.packs    at least six digits
//	<dir>/packs/000042.tmp      unfinished; removed by Open
//
// All integers are little endian. A file starts with 16 bytes that are the same in all future
// formats: the magic "MILLPACK", the format (4), and the CRC32C of those 12 bytes (4). The rest
// of the file consists of parts:
//
//	part     codec (1: 0 plain, 1 an S2 block, 2 frames, 3 aligned frames), data, and the CRC32C (4) of the file's number (8), the part's offset (8),
//	         the codec and the data. A part is therefore valid only at its own position.
//
// The parts appear in this order:
//
//	records  three parts for each pack: its head, its IDs, its entries
//	spares   a second copy of each pack's IDs, because trimming needs them and must survive one bad sector
//	table    one part with a row for each pack: its head, and the offsets of its record (8) and its spare (8)
//	zeros    padding, so that the file ends on a page boundary
//	trailer  one part: offset (8) and length (8) of the table; then the magic "PACKDONE"
//
//	head     index (8), group (4) and count (4) of the pack's number, XXH3-128 of its entries (16), its caller-defined
//	         size (8), and the lengths of the parts with its IDs (8) and its entries (8)
//
// From feature level 4, entries are stored as frames of 8 KiB, which can be read and verified separately:
//
//	frames   the uncompressed length (8); for each frame its stored length (2) and CRC32C (4); the CRC32C (4) of the pack's
//	         key and of the part up to here; then the frames. A frame is an S2 block if it is shorter than its content.
//
// From feature level 6, frames are aligned with the blocks that are read, and have 4 to 32 KiB, except for the last one. The row of
// each frame continues with its uncompressed length (2) and its compression (1: 0 none, 1 an S2 block, 2 a zstd frame).
//
// If the trailer or the table is corrupt, Open finds the records by scanning their heads.
//
// Nodes send a pack to each other as a Copy: its head, the codec and data of its IDs and of its
// entries, and the CRC32C of all of these (4). The lengths in this head exclude checksums.
//
// Imported by server/partitions/tiered and server/backup/offline. Imports storage/steps and storage/vfs. It starts
// no goroutines.
package packs
