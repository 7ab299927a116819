// Package broadcastlock serializes the commands that change all partitions of a cluster, such as
// FUNCTION LOAD and SWAPDB. Each partition has its own log, so two such commands could otherwise run
// in a different order in each.
//
// The lock is a lease that the holder requests from every node that is up, and renews. Nothing is stored.
//
// Invariants:
//
//  1. A node holds the lock only if no node has refused it, and most have granted it. So two nodes
//     exclude each other if they reach each other or a common third node.
//  2. A node that dies blocks the others for at most leaseTime.
//  3. A holder whose lease may have lapsed learns that when it unlocks.
//
// Imported by server/partitions.
package broadcastlock
