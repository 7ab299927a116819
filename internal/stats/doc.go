// Package stats defines the metrics that a node reports about itself. They are plain data,
// collected by package collector and formatted by INFO, MEMORY STATS, ROLE and others.
//
// Invariants:
//
//  1. Each metric appears once, with its natural type: bytes, a time or a count. Derived
//     values, such as sums, ratios and Redis' field names, are computed where they are
//     displayed.
//  2. Each field of Node has one bit in Kinds, in the same order. A field is filled in only
//     if its kind was requested.
//  3. Collected metrics belong to the caller. Later changes to the node do not affect them.
//  4. The types with JSON names are also parts of the overview, so their durations are in seconds.
//
// Imported by commands, resp, server and the bridge. Imports only display.
package stats
