// Package maintenance chooses the length of a partition's steps of maintenance, and the pauses between them.
//
// Each step is a log entry, and only one is in flight. So a length that suits clients on a fast disk
// cannot keep up on a slow one. While a step leaves work that is due, the next ones approach a target
// duration: half of the time that a step waits for the log, but at least a minimum for the load. The
// target grows for as long as work is left.
//
// Invariants:
//
//  1. Work that is due waits up to 1 ms between steps under a light load, and otherwise not at all.
//     Backlogs wait as the node's pacer says.
//  2. A step is at most twice as long as the previous one of its kind, or has the first length for the load.
//  3. The result affects only what the leader proposes. Apply reads the length from the log entry.
//
// Imported by server/partitions. It starts no goroutines.
package maintenance
