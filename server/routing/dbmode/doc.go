// Package dbmode changes a database between sharded and unsharded (see keyspace.Mode).
//
// Every partition stores the modes, and rejects commands that were routed by another one (commands/database_mode.go). Routers use the
// modes of partition 0, which every node has.
//
// A change is a two-phase commit, which any node can coordinate (change.go):
//
//  1. Prepare: partition 0, and then all partitions, store the next odd version. A partition refuses if the database has a topic there,
//     or if it has keys there and other partitions exist.
//  2. Decide: partition 0 stores the next even version, with the new mode or with the old one.
//  3. All partitions store that decision.
//
// If the coordinator fails, the leader of any prepared partition proposes to abort, and distributes whatever partition 0 has decided
// (recovery.go).
//
// Invariants:
//
//  1. A partition stores only higher versions. So the first decision in partition 0 wins, and a late message has no effect.
//  2. A prepared partition exports no slots, and accepts no topic. Unless it has all slots, it accepts no key of the database.
//  3. A change commits only if every slot is in a prepared partition. So no change leaves a key in the wrong partition.
//  4. Migration batches carry the modes, so a new partition has them before it has a key.
//  5. No reachable node runs SWAPDB on a database during its change, because only the unprepared partitions would swap (swap.go).
//
// Imported by server/partitions, which calls Coordinator.Run. The package starts no goroutine.
package dbmode
