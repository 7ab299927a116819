// Package fsm adapts commands.Machine to replication.StateMachine. Package replication manages the log, but does not know what its
// requests do.
//
// Imported by server/partitions/disk, server/backup/offline and server/partitions. It has no clients and starts no goroutine.
package fsm
