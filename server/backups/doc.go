// Package backups makes the backups of a running node, each with the states of all partitions at one moment. Clients read them in
// parts, or the node makes them by itself, as its schedule says. The file is described in package backup. SYNC gets the same states in the format of Redis.
//
// Imported by server, which runs the schedule. A goroutine that writes a backup ends with its reader.
package backups
