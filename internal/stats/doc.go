// Package stats defines the metrics that a node reports about itself. They are plain data,
// collected by one method of the node and formatted by INFO, MEMORY STATS, ROLE and others.
//
// Invariants:
//
//  1. Each metric appears once, with its natural type: bytes, a time or a count. Derived
//     values, such as sums, ratios and Redis' field names, are computed where they are
//     displayed.
//  2. Each field of Node has one bit in Kinds, in the same order. A field is filled in only
//     if its kind was requested.
//  3. Collected metrics belong to the caller. Later changes to the node do not affect them.
//
// Imported by commands, resp, server and the bridge. Imports no other Millrace package.
package stats
