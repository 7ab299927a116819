// Package archive is the backups and the log of one cluster in a store, and of those that have taken over from it:
//
//	millrace-ID-TIME.backup        a backup; its head says in which file the log goes on
//	millrace-ID-TIME-extra.backup  one that was made for the log, and does not count for backup-keep
//	log-ID/000000004813            a file of the chain
//	log-ID/forked-OTHER            says that a copy of the cluster has found foreign entries here, and has begun that chain
//	log-ID/probe                   written twice at each start, to see that the store refuses the second one
//	log-ID/probe-RANDOM            written by two overlapping requests at each start, and removed
//	packs-ID/NAME                  a pack, by S2 and encrypted like its backup; NAME is its key in hex, and a mark of backup-key
//	packs-ID/of-BACKUP             the names of the packs that a backup needs, one on each line
//
// Invariants:
//
//  1. Files are written once, and never changed.
//  2. Sweep removes only what no backup in the store needs, and never the last file of the chain. A schedule sweeps before it removes backups: so
//     a restore that has begun to read one has time until the next backup.
//  3. No file of the chain is removed before it is MinAge old. A writer that has not looked for half as long must look for the end again, as
//     its next name may be free a second time.
//
// Imported by the packages of server, and by cmd/millrace.
package archive
