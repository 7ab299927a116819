// Package offline works on data directories and backups that no node is using. It verifies them, dumps their logs, and creates the
// data directory of a new node from a backup (Restore) or from the surviving directories of a cluster (Recover). Any recovery point of
// an archive can be used in place of a backup (point-in-time recovery, RestoreToPoint).
//
// Invariants:
//
//  1. Existing directories and backups are never modified.
//  2. A new directory appears atomically: complete and under its final name, or not at all (new_dir.go).
//
// Imported by server/assembly and cmd/millrace.
package offline
