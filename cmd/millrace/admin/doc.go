// Package admin lists and changes streams, consumer groups, jobs, workflows, dead letters and scheduled entries.
//
// Results are structs for JSON, whose String methods format them for people.
//
// Invariants:
//
//  1. Nothing deletes or skips entries before Admin.Confirm has accepted their number, unless the
//     caller names each of them. Package plan decides that number, and the commands.
//  2. Only the settings that the caller names are changed.
//  3. An error says what was changed before it.
//
// Imported by cmd/millrace.
package admin
