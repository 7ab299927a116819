// Package history stores metrics as time series that survive restarts: the last day at
// one-minute resolution, and the last year at one-hour resolution. It also stores
// annotations for notable events, and each user's last-seen time.
//
// Invariants:
//
//  1. Nothing is ever synced, and Note never blocks on the disk. A crash loses what the
//     operating system had not written yet.
//  2. Corruption loses the affected rows and the rows up to the next full row. Reading
//     never fails.
//  3. The directory's size is bounded, whatever is stored and however the clock jumps.
//     Retention depends on the size and number of files, never on their age.
//  4. A step without samples is unknown: it is neither zero nor interpolated. Only data
//     older than a day is limited to one-hour resolution.
//  5. Stream and group names are not stored, only their hashes.
//
// The package reads no clock. Imported by server/assembly. Imports stats and storage/vfs.
//
// # Files
//
// The directory contains journals, each made of a few numbered files. The oldest file is
// removed when there are too many:
//
//	<journal>-000001      node-minutes, node-hours, streams-minutes, streams-hours, marks or users
//
// Each file is a sequence of frames and can be read independently. Integers are little
// endian, and varints are encoded as in encoding/binary:
//
//	frame  = 0xf1 0x9c version (1), currently 1; length (4) checksum (4) payload
//
// The checksum is the CRC32C of length and payload. After invalid bytes, such as
// corruption or frames of a newer version, a reader scans for the next valid frame.
//
// A row holds the samples of one minute or one hour, delta-encoded against the previous
// row. Rows in streams-hours are compressed with deflate:
//
//	row    = kind (1): 1 is a full, self-contained row; 2 is a delta against the previous row
//	         time uvarint, in minutes or hours since 1970
//	         count uvarint, the number of new series; series are numbered in order of appearance since the last full row
//	         their ids, ascending, each as a uvarint delta from the previous id
//	         runs until the end: number of values to skip uvarint, number of changed values uvarint, their deltas as varints
//	id     = the first 7 bytes of a SHA-256 (0 for the node itself), then the metric (1)
//	value  = 0: unknown; 1: zero; otherwise 2 + 128 * (20 + log2 of the value), so the error is at most 0.3 %
//
// A series has one value per minute, and three per hour: minimum, mean and maximum.
//
// The journals marks (annotations) and users have these payloads:
//
//	mark   = time (8), in milliseconds since 1970; bad (1) text
//	users  = time (8) since which users are recorded; for each user: time (8), then user name, client address and client name, each as length uvarint, text
//
// Only the last frame of users is used. It contains all known users, up to a size limit.
package history
