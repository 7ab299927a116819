// Package export writes the keys of all partitions into a file for other programs: one that a Redis loads, or lines of JSON.
//
// Invariants:
//
//  1. What a file can't hold is counted in the Report. Keys and fields past their deadline are not there any more, and are not counted.
//  2. Beside the states only one value is in memory, and of a stream only its groups and a few entries.
//
// Imported by server/offline, which takes the states from a backup, and by server/backups, which has those of a running node. It reads
// no clock and opens no file.
package export
