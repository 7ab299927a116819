// Package offline works with data folders and backups that no node uses: it examines them, shows their log, makes the folder of a
// new node from a backup (Restore), or from the folders that are left of a cluster (Recover). Any moment of an archive can stand in for a
// backup (GoBack).
//
// Invariants:
//
//  1. Existing folders and backups are only read.
//  2. A new folder appears whole, under its name, or not at all (newfolder.go).
//
// Imported by server, which offers it to other programs.
package offline
