// Package reshard splits and merges partitions, and moves their replicas between nodes.
//
// An operation is a record in the meta group. An operator starts one (operations.go), or the rebalancer does, on the leader of the meta
// group, by the rules of package placement (rebalance.go, first_placement.go). A replica move needs nothing more here: package cluster
// changes the Raft configuration. A split or a merge is a slot migration, which the leader of the source partition drives (migrate.go):
//
//  1. Prepare: all voters of the source and the target are up and have caught up. While one is down, no further batch moves.
//  2. The source commits the export of a batch of slots. Each of its replicas keeps the batch in memory.
//  3. The target commits the import of the batch. Each of its replicas reads the batch from the source's replica on the same node, so
//     no key crosses the network. Steps 1 to 3 repeat until all slots have moved.
//  4. A majority of the target's voters take a snapshot. The source then marks the batches as durable in its log.
//  5. The meta group records the new slot ranges.
//
// Invariants:
//
//  1. No progress is kept in memory only. The replicated states determine the next step, so a new leader resumes at any step.
//  2. The source takes no snapshot while a batch is not in a snapshot of a majority of the target. Until then only a replay of the
//     source's log can recreate the batch.
//  3. One migration runs at a time.
//
// The state machine's part of steps 2 to 4 is in commands/machine_migration.go and server/partitions/fsm, because offline recovery replays it,
// too. The keys move in internal/state/keyspace/migration.go.
//
// Imported by server/cluster/membership, which runs RunMigrations and RunRebalancer.
package reshard
