// Package compaction implements MILLRACE COMPACT, which erases deleted stream entries from the pack
// files, snapshots and logs of all nodes. It has two phases:
//
//	rewrite  each leader logs rewrites until its partition references no bytes of a deleted entry
//	purge    each node applies them, replaces its snapshots and log, and removes the unreferenced packs
//
// Invariants:
//
//  1. Run returns nil only if every partition was rewritten, every member has then purged all its
//     replicas, and neither the members nor the partitions have changed meanwhile.
//  2. Each phase verifies its result instead of trusting its plan. Neither keeps any state, so a
//     run that fails or is interrupted can be repeated.
//
// Imported by server/assembly. It starts no goroutines that outlive a call.
package compaction
