// Package moving takes the data of a Redis or Valkey into a running node, as a client of that node.
//
// A source is a row of parts: keys as in an RDB file, then commands. Files are such parts, and so is what a running Redis sends its
// replicas. A Loader puts keys into the node by RESTORE, and a player runs the commands, both through a pipeline, which does not wait for
// each reply.
//
//	files:          Part ──▶ each ──▶ Loader, player ──▶ pipeline ──▶ node
//	running Redis:  replica ──▶ spool ──▶ the same, as one Part
//
// Invariants:
//
//  1. Of a source only one value is in memory, and what the node has not answered yet.
//  2. Commands reach the node in the order of the Redis. Each is sent once: when the link to the Redis breaks, the spool goes on with
//     the next byte. When the node can't be reached any more, the import ends.
//  3. As long as commands come, no key expires on the node (later.go, settle.go).
//  4. The Redis is read as fast as it sends, however slow the node is.
//  5. After Fence the Redis takes no writes until Unfence. What a replica is not told is copied then (stale.go).
//
// Imported by cmd/millrace.
package moving
