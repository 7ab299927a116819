// Package overview describes the condition of a node or a cluster: in one sentence, in a list of what is worth a look,
// and in figures. The console, `millrace top` and MILLRACE OVERVIEW show the same report, so they never disagree.
//
// Invariants:
//
//  1. Sentence and list follow from the figures of the report alone (Judge).
//  2. Names are bytes that clients have chosen. JSON keeps them exactly, even when they are not UTF-8.
//
// The package does no I/O and reads no clock. Imported by server, server/console, moving and cmd/millrace; imports figures.
package overview
