// Package disk is what a node has on disk: its folder, the log that all its partitions write, the snapshots of each, and the old entries
// of streams. At the start it reads snapshots and log side by side.
//
// Imported by server, server/partitions, server/membership and server/backups.
package disk
