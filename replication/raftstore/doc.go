// Package raftstore adapts the node's storage to the interfaces of hashicorp/raft. A group of the node's log becomes a raft.LogStore
// and a raft.StableStore, and a group's snapshot store becomes a raft.SnapshotStore.
//
// Invariants:
//
//  1. The package stores nothing itself: it delegates to storage. Only the Extensions field of entries is defined here (committed.go).
//  2. The first and last index are 0 for an empty log. The log has no gaps, but may start at any index after a snapshot. When a
//     snapshot replaces the whole log, the first index is 0, and the last index stays at the log's old end as long as those bytes
//     exist.
//  3. List returns only verified snapshots. The result of Open can be read in two ways: in sections, by this node's state machine, or
//     as raw bytes to be sent to another node, which verifies them on arrival.
//  4. GetLog returns only entries that were stored, because Raft may send or apply whatever it gets.
//
// Imported by server; imports storage and hashicorp/raft.
package raftstore
