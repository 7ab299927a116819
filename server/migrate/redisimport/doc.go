// Package redisimport imports the data of Redis or Valkey into a running node, as a client of that node.
//
// A source is a sequence of parts, each holding keys in RDB format followed by commands. A file is a part, and so is the replication
// stream of a running Redis. A Loader writes keys with RESTORE and a player replays commands, both through a pipeline.
//
//	files:          Part ──▶ Examine ──▶ Node.Check ──▶ Loader, player ──▶ pipeline ──▶ node
//	running Redis:  replica ──▶ spool ──▶ Loader, player ──▶ pipeline ──▶ node
//	                client ◀──────────── verifier ─────────────┘
//
// A Follower runs one shard per master, and drives all shards through the same phases: load the snapshot, compare, follow the writes,
// fence (make the Redis reject writes), and drain. For a running Redis, correctness rests on the comparison, not on the replay: a key
// that differs is copied again.
//
// Control commands use go-redis. The pipeline and the verifier's batches use a redisconn.Duplex on
// the same connections, and the replica uses a raw socket.
//
// Invariants:
//
//  1. Memory holds only one source value in serialized form, the commands in flight to the node, and a bounded set of unverified keys.
//  2. Commands reach the node in their master's order, each at most once. A broken replication link resumes at the next byte.
//  3. No key or hash field expires on the node while commands are replayed (deadlines.go, restore_deadlines.go).
//  4. A master is read as fast as it sends, however slow the node is. Only data that the node has stored is acknowledged to the
//     master.
//  5. Every key of a master is either verified or recorded in changes. The two servers are compared at the same replication offset.
//  6. Run succeeds only if nothing is unverified, and every master is still a master and fenced.
//  7. The dry run and the real run use the same checks: Limits, and for a running Redis also preflight.
//  8. A failed import leaves no postponed deadline, and empties the node unless another client has written to it.
//  9. No key is replaced before targetCheck has passed for all keys, and its own new value is stored on the node.
//  10. No MAXLEN or MAXBYTES deletes an imported entry: such a limit is raised (retention.go).
//
// Imported by cmd/millrace.
package redisimport
