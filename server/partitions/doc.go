// Package partitions has the partitions of a node: for each a Raft group with its state, its part of the node's log, and its
// snapshots. It has commands run on the states, and tells clients what these change: those that track keys, those that want
// keyspace notifications, and those that wait for a reply.
//
// Invariants:
//
//  1. The folder says which replicas the node has. Only in a cluster do they change (replicas.go).
//  2. Only what all nodes know gets into the logs: see Set.Allows.
//  3. One snapshot is taken at a time (Saver).
//
// # Snapshots
//
// A partition's snapshot is due when the log has grown by snapshot-log-bytes, and by half the size
// of the last snapshot, since that snapshot. All partitions write one log, so the writes of the
// other partitions count, too: an idle partition takes a snapshot to free the log segments that it
// keeps. The log is kept from each partition's second newest snapshot on, in case the newest is
// damaged. It is kept for no other node: a follower that needs older entries gets a snapshot.
//
// # Packs
//
// When the sealed chunks of all streams take more than stream-memory allows, the Packer logs commands that make packs of the oldest,
// and the node's shelf writes these. A snapshot names packs, and waits until they are durable. Behind each snapshot the packs are swept
// that no kept snapshot names. A logged command waits for the packs that it needs before it is submitted (loading.go).
//
// # Parcels
//
// Slots go from one partition to another in parcels (handover.go). Each replica of the giver makes the parcel by an entry of its log,
// and the replica of the taker on the same node takes it by an entry of its own. So no key crosses the network. Until a majority of
// the taker's replicas has a snapshot with the parcel, the giver takes none: its log is what makes the parcel again after a crash. A
// replica whose node will never make a parcel gets a snapshot of its leader.
//
// # The archive
//
// The log keeps what the archive lacks, within bounds, and so do replicas that are to leave (archived.go). The partitions of a standby follow
// (follow.go), until a takeover or a demotion switches them (switch.go).
//
// Imported by server and the packages beside this one. Its goroutines are started by Set.Run, Saver.Run and Packer.Run, whose caller waits for them.
package partitions
