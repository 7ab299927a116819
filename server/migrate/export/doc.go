// Package export writes the keys of all partitions to a file for other programs: an RDB file for Redis, or JSON lines. It also
// converts JSON lines to an RDB file, which the import reads.
//
// Invariants:
//
//  1. Whatever the output format can't represent is counted in the Report. Expired keys and fields no longer exist, and are not
//     counted.
//  2. Apart from the partitions' keyspaces, only one value is in memory at a time; for a stream, only its groups and a few entries.
//     The shards of topics are retained until the end, where each topic is written as one stream.
//     The conversion of JSON lines holds one whole key, and a hash of the name of each earlier key.
//  3. The conversion drops nothing silently: a line that it cannot convert is an error with the line number.
//
// Imported by server/backup/offline, which reads the keyspaces from a backup, and by server/backup/online, which uses those of a running node. The
// package reads no clock and opens no file.
package export
