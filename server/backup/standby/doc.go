// Package standby makes a node follow the archive of another cluster, and changes its own cluster's role by promotion or demotion.
//
// The archive holds backups and a chain of files with the primary's log entries. Each standby node reads these files independently
// (follow.go). It stores the log entries of each file, and applies them up to the file's last recovery point. If it cannot continue
// from its state, it reseeds: it restores a backup and continues from there (seed.go).
//
// For a promotion, one node reads the archived log to its end and writes the next file, the takeover file, whose log entries make this
// cluster's nodes voters (promote.go). All nodes apply that file like any other. Once the old primary can no longer accept writes, the
// first node to notice records the new role in the meta group, and each node then switches its partitions to Raft (transition.go). For
// a demotion, the meta group records the role, the leaders seal their partitions against further writes, and the archiver writes the
// last file. The archive, the meta group and the logs determine the next step, so the nodes resume after a crash at any step.
//
// Invariants:
//
//  1. Logs are applied only up to complete recovery points, and a recovery point is durable before it is applied.
//  2. A partition runs Raft only after the takeover entries, or from an empty log. An older configuration in its log could elect a
//     leader that lacks the other cluster's writes.
//  3. Unless the old primary was demoted, the cluster accepts writes only after 1.5 times the last file's backup-log-within has passed
//     since a node first saw that file.
//  4. A Record is replaced only by one that was derived from it (compare-and-swap).
//  5. If a data directory has a Position, its partitions follow the archive, and their logs are durable up to that recovery point.
//  6. With backup-log-within, writes are accepted only for that long after a time at which the archive had all writes and no takeover
//     (a Lease). That time precedes the upload of the file that proves it.
//
// A cluster keeps its role (a Record) in the meta group, a standalone node in side.json. Each node of a standby also keeps its
// Position in side.json.
//
// # side.json
//
//	{
//	  "format": 1,
//	  "role": "follows",
//	  "record": {"chain": "1121a564fe2bed0e", "takeovers": 1, "file": 4813, ...},
//	  "position": {"chain": "...", "file": 4820, "takeovers": 1, "moment": {"time": "...", "at": {"0": 48213}}},
//	  "checksum": "1a2b3c4d"      CRC32C of the same JSON without the checksum
//	}
//
// A node that has always been a primary has no such file.
//
// Imported by server/backup/archiver and server/backup/online, for the role, and by server/assembly, which calls Run. Only Run's goroutine changes the
// partitions.
package standby
