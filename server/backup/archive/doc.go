// Package archive manages the backups and the archived log of one cluster, and of the clusters that took over from it, in a store:
//
//	millrace-ID-TIME.backup        a backup; its head names the chain file in which the log continues
//	millrace-ID-TIME-extra.backup  a backup that the log archive requested; it does not count toward backup-keep
//	log-ID/000000004813            a chain file
//	log-ID/forked-OTHER            records that a copy of the cluster found foreign entries here, and started the chain OTHER
//	log-ID/probe                   written twice at each start, to verify that the store rejects the second write
//	log-ID/probe-RANDOM            written by two overlapping requests at each start, and removed
//	packs-ID/NAME                  a pack, S2-compressed and encrypted like its backup; NAME is its key in hex, plus a hash of backup-key
//	packs-ID/of-BACKUP             the names of the packs that a backup needs, one per line
//
// Invariants:
//
//  1. Files are written once, and never modified.
//  2. Sweep removes only files that no backup in the store needs, and never the last chain file. A schedule sweeps before it removes
//     backups, so a restore that has started to read a backup has until the next backup to finish.
//  3. No chain file is removed before it is MinAge old. A writer that has not checked the chain for half that time must find the end
//     of the chain again, because its next file name may have been used and freed in the meantime.
//
// Imported by the packages of server, and by cmd/millrace.
package archive
