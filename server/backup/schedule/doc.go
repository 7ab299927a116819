// Package schedule runs periodic backups.
//
// Time is divided into slots, each one backup interval long. In each slot one node of the cluster creates a backup. The nodes take
// turns: the first starts at once, and each further node starts if the backup is still missing from the store 10 minutes after the
// previous node's turn. While a node's backup is making progress, the others wait. A backup is named after the cluster and the slot's
// time, and a store accepts each name only once. Two nodes can therefore safely write the same backup, and a restarted node can see
// which backups exist.
//
// Invariants:
//
//  1. A backup is removed only after a newer one is complete, and only if its name identifies it as a backup of this cluster.
//  2. Backups are created as long as one node is able to create them: a failed node never blocks the others.
//  3. If the state is unchanged since the last backup, no new backup is created, and the last one counts as current.
//  4. An extra backup, which the log archive requests, never replaces a scheduled one. It is removed once it is older than all
//     retained backups.
//
// The package knows neither the state nor the format of the file. Imported by server/assembly.
package schedule
