// Package export writes the keys of all partitions into a file for other programs: one that a Redis loads, or lines of JSON. It also converts
// such lines to an RDB file, which the import reads.
//
// Invariants:
//
//  1. What a file can't hold is counted in the Report. Keys and fields past their deadline are not there any more, and are not counted.
//  2. Beside the states only one value is in memory, and of a stream only its groups and a few entries. The conversion holds
//     one whole key, and a hash of the name of each earlier key.
//  3. The conversion drops nothing silently: a line that it cannot convert is an error with the number of the line.
//
// Imported by server/offline, which takes the states from a backup, and by server/backups, which has those of a running node. It reads
// no clock and opens no file.
package export
