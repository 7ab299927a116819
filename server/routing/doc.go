// Package routing takes the requests of clients to the partitions of their keys.
//
// The hash slot of a key says which partition holds it. A command with keys in several partitions
// takes one of three ways:
//
//   - Each partition runs the command for its own keys, and the replies are merged
//     (spread.go; commands/spread.go says how). A command that blocks waits in all of
//     these partitions, until one of them has something.
//   - XREADGROUP changes what it reads, as do BLPOP and its like. So the router first asks all
//     partitions what they have, without a change. Those that have something deliver it then
//     (rounds.go).
//   - A command that must see all its keys at one moment, such as MSET, is refused with
//     CROSSSLOT. So is a transaction.
//
// SCAN goes from partition to partition with one cursor, as the order of the keys begins with their
// slots.
//
// # Slots that move
//
// Each request says by which version of its partition's slots it was routed. A partition with another version runs none of them, and
// returns them, as well as those that wait for a key. The router then holds back all that is new for that partition, and logs an
// empty transaction there. When that is answered, and each slot has a partition again, it routes the returned requests anew, then
// the held ones (settle.go). It does the same when it is to reach a partition in another way. A request whose keys are
// separated only while slots move waits for them (straddling.go).
//
// Invariants:
//
//  1. Requests of one connection for one key run in their order, each once at most. The router of a
//     node with one partition does not look at the keys.
//  2. The reply to a spread request (one that runs in several partitions) is filled once,
//     when all its parts have replied. Whatever a part has delivered is in the reply.
//  3. A request without keys runs once for each slot, or its client is told (everywhere.go).
//
// Imported by server. Its only goroutine is that of Mover.Run: the partitions fill the parts of a request on theirs.
package routing
