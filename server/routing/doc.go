// Package routing routes client requests to the partitions that own their keys.
//
// A key's hash slot determines its partition, and all keys of an unsharded database have the same slot.
//
// A command with keys in several partitions is handled in one of three ways:
//
//   - Scatter-gather: each partition runs the command for its own keys, and the replies are merged (spread.go; see commands.Spread). A
//     blocking command waits in all of these partitions until one of them has data.
//   - XREADGROUP, BLPOP and similar commands consume what they read. The router therefore first probes all partitions without changing
//     anything, and then lets those that have data deliver it (rounds.go).
//   - A command that must be atomic across its keys, such as MSET, is rejected with CROSSSLOT. So is a transaction.
//
// SCAN iterates over all partitions with one cursor, because keys are ordered by slot first.
//
// A sequence of pipelined commands ends before the first one for another partition (sequence.go). It is never rerouted: its session
// submits the commands again, and so keeps their order across the new partitions.
//
// # Slot migration
//
// Each request carries the version of the partition's slots by which it was routed. A partition with a different version does not run
// such requests, but returns them, along with its blocked requests. The router then holds new requests for that partition, and submits
// an empty transaction to drain it. Once that is answered, the router reroutes the returned requests and then the held ones
// (reroute.go). Those for the slots in transit stay held until the target owns them.
//
// The router does the same when a partition switches between a local replica and forwarding. A request whose keys are separated only
// during a migration waits until they are together again (straddling.go).
//
// Invariants:
//
//  1. Requests of one connection for one key run in order, and at most once. The router of a node with one partition does not inspect
//     the keys.
//  2. The reply to a spread request (one that runs in several partitions) is filled once, when all its parts have replied. Whatever a
//     part has delivered is in the reply.
//  3. A request without keys runs exactly once for each slot, or its client gets an error (everywhere.go).
//  4. Destructive requests without keys run in the same order in all partitions (package broadcastlock). They run
//     in all partitions or in none (package broadcast), and may pause the router meanwhile (gate.go).
//
// Imported by server/partitions, server/backup/offline, server/routing/broadcast, server/routing/forward, server/routing/topics and server/partitions/reshard. Its goroutines are that of
// ClusterRouter.Run, and one for each destructive request without keys: the partitions fill the parts of a request on their own goroutines.
package routing
