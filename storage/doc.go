// Package storage opens the data folder of a node: it takes the folder's lock
// and gives the node its identity. What is in the folder is written by the
// packages below it:
//
//	<dir>/LOCK                      held by flock while a process uses the folder; empty
//	<dir>/node.json                 the node's identity; this package
//	<dir>/peers.json                the nodes of the cluster as last known; cluster
//	<dir>/replicas.json             the partitions that it has, once these have changed; this package
//	<dir>/boot                      the number of the node's last start; this package
//	<dir>/databases                 the highest number of databases so far; this package
//	<dir>/rules-0.2.0               empty; log entries of level 2 are applied as 0.2.0 did; this package
//	<dir>/turned-away               why the folder must never be started again, if so; this package
//	<dir>/log/                      one log for all Raft groups of the node; storage/log
//	<dir>/snapshots/<group>/        the newest two snapshots of each group; storage/snapshot
//	<dir>/history/                  figures of the past, for plots; internal/front/history
//
// These packages use files only through storage/vfs. The log and the snapshots keep bytes without
// knowing their meaning.
//
// # Invariants
//
//  1. At most one process writes in a folder: it holds LOCK exclusively from
//     before it reads anything until it ends.
//  2. node.json is created once, whole (temporary file, fsync, rename, fsync of the folder), and
//     never changed. Only LOCK and peers.json may be in the folder before. So a folder with a log
//     and without node.json is damaged, not new.
//  3. When Open returns, the folder, the path to it, and the identity that Open returns survive any
//     crash.
//  4. A folder that Open refuses is left as it was, but for an empty LOCK.
//  5. OpenReadOnly changes nothing, not even LOCK.
//
// # node.json
//
//	{
//	  "format": 1,              of the whole folder: a newer one is refused
//	  "node_id": "...",         drawn when the folder was made
//	  "cluster_id": "...",
//	  "created": "2026-01-02T15:04:05Z",
//	  "partitions": 4,          format 2; a folder of one partition has format 1 and no such line
//	  "checksum": "1a2b3c4d"    CRC32C of the other values, each followed by a newline
//	}
//
// The checksum is needed because an id with a flipped bit is still good JSON. The node would not
// find itself in its own Raft log.
//
// server and cmd import this package. It draws no random number and reads no
// clock: the ids and the time come with Options.
package storage
