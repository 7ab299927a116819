// Package clocks compares the system clocks of a cluster's nodes with each other and with the partitions' clocks. It reports
// differences, and steps the partitions' clocks when an operator requests it. A standalone node is a cluster of one.
//
// Invariants:
//
//  1. A partition's clock is adjusted only toward times that a majority of the responding nodes support (Monitor.Skew).
//  2. A step needs a majority of all members whose clocks agree. The partition's leader measures that itself.
//  3. Each partition is stepped by one log entry, and only if its clock differs. An interrupted Sync can therefore be repeated.
//  4. No step is proposed during a slot migration, whose target takes its time from the source.
//
// Imported by server/assembly.
package clocks
