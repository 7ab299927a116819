// Package tiered implements tiered storage: it moves cold stream entries from memory to disk, in immutable blocks called packs. The
// Store writes new packs to files (queue_writer.go), loads them for readers, and caches recently used ones. The Packer decides which entries to pack,
// and when a pack can be deleted. In a cluster, replicas have the same packs, and fetch missing or damaged ones from each other
// (peers.go, repair.go). Packs are shared by streams, and are read and cached by the block. The space of deleted
// blocks is reclaimed by moving the other blocks to new packs (rewrite.go). Writes wait while packing is behind (backpressure.go).
// A damaged pack without a copy is lost: the log declares it (losses.go), a survey names its entries (lost_survey.go), and an operator
// can delete those (lost_drop.go) through any node (lost_cluster.go).
//
// Invariants:
//
//  1. A new pack releases its memory only after its file is durable and has been read back. No command can observe when that happens.
//  2. When Flush returns nil, all packs that were added before the call are durable.
//  3. Every read of a pack that is unreadable both locally and on other nodes returns an error with the file and offset. The node logs
//     the error once.
//  4. Bytes from another node are used only if they match the hash in the state.
//  5. The buffer of a block is reused only after the block is evicted, and all its readers have
//     released it. Readers are counted under the cache's lock.
//  6. Only an error for which packs.IsDamage holds makes a pack damaged. Any other leaves no trace.
//  7. Soon after a loss, and at an orderly stop, the node can restart without the lost packs (lost_restart.go).
//
// Imported by server/partitions/disk, server/partitions, server/backup/online and server/backup/offline. Its goroutines are started by Store.Run, Store.Repair
// and Packer.Run, whose callers wait for them. Without them a Store reads and copies packs, but writes no new ones. Each
// read from disk has a goroutine too, which is left behind if the read hangs (hedge.go).
package tiered
