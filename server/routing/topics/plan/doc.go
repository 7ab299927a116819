// Package plan decides where the requests of a command on a topic go.
//
// Invariants:
//
//  1. The pieces of a span cover each of its shards once.
//  2. A Scheduler serves the partitions with work in proportion to their flows, so none starves.
//  3. After concurrent calls of KeepOne have succeeded, exactly one shard has the schedule.
//
// The package does no I/O, and reads no clock. Imported by server/routing/topics.
package plan
