// Package disk manages a node's on-disk state: its data directory, the log that all its partitions share, their snapshots, and the
// cold entries of streams. At startup it reads the snapshots and the log concurrently.
//
// Imported by server/assembly, server/backup/archiver, server/backup/online, server/cluster/membership and server/partitions.
package disk
