// Package storage opens a node's data directory. It acquires the directory's lock and
// provides the node's identity. The directory contains the following, each written by the
// package named last:
//
//	<dir>/LOCK                      empty; locked with flock while a process uses the directory
//	<dir>/node.json                 the node's identity; this package
//	<dir>/peers.json                the last known cluster members; cluster
//	<dir>/replicas.json             the node's partitions, once they have changed; this package
//	<dir>/boot                      the node's last boot number; this package
//	<dir>/databases                 the highest number of databases so far; this package
//	<dir>/rules-0.2.0               empty; level 2 log entries are applied as in 0.2.0; this package
//	<dir>/turned-away               if present, why the directory must never be used again; this package
//	<dir>/log/                      one log for all Raft groups of the node; storage/log
//	<dir>/snapshots/<group>/        the two newest snapshots of each group; storage/snapshot
//	<dir>/packs/                    old stream entries; storage/packs
//	<dir>/history/                  historical metrics, for plots; server/observe/history
//
// These packages access files only through storage/vfs. The log and the snapshots store
// opaque bytes.
//
// # Invariants
//
//  1. At most one process writes to a data directory. It holds LOCK exclusively from before
//     its first read until it exits.
//  2. node.json is created once, atomically (temporary file, fsync, rename, fsync of the
//     directory), and never modified. Only LOCK and peers.json may exist before it. A
//     directory with a log but no node.json is therefore corrupt, not new.
//  3. When Open returns, the directory, its parents and the returned identity survive any
//     crash.
//  4. If Open rejects a directory, it leaves it unchanged except for an empty LOCK.
//  5. OpenReadOnly changes nothing, not even LOCK.
//
// # node.json
//
//	{
//	  "format": 1,              version of the whole directory; a newer one is rejected
//	  "node_id": "...",         generated when the directory was created
//	  "cluster_id": "...",
//	  "created": "2026-01-02T15:04:05Z",
//	  "partitions": 4,          format 2 only; a single-partition directory uses format 1
//	  "checksum": "1a2b3c4d"    CRC32C of the other values, each followed by a newline
//	}
//
// The checksum is needed because an ID with a flipped bit is still valid JSON, and the node
// would not find itself in its own Raft log.
//
// Imported by server and cmd. Open generates no random numbers and reads no clock: the IDs
// and the time come from Options.
package storage
