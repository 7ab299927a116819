// Package partitions manages a node's partition replicas. Each is a Raft group with a state machine, a share of the node's log, and
// snapshots. The package applies commands to the states, and delivers replies, cache invalidations and keyspace notifications to
// clients.
//
// Invariants:
//
//  1. The data directory records which replicas the node has. They change only in a cluster (replicas.go).
//  2. The logs contain only commands that all nodes support: see Set.Allows.
//  3. One snapshot is taken at a time (Snapshotter).
//
// # Snapshots
//
// A partition's snapshot is due when the log has grown by snapshot-log-bytes, and by half the size of the last snapshot, since that
// snapshot. All partitions share one log, so writes to other partitions count too: an idle partition takes a snapshot to release the
// log segments that it pins. The log is retained from each partition's second newest snapshot, in case the newest is corrupt. It is
// not retained for other nodes: a follower that needs older entries gets a snapshot. Unless snapshot-log-bytes is set, the
// interval shrinks for small snapshots and small disks (interval.go).
//
// # Packs
//
// Package tiered moves cold entries into packs on disk. A snapshot references packs, and waits until they are durable. After each
// snapshot, the packs that no retained snapshot references are deleted. A write waits for the packs that it needs before it is
// submitted (tiered.Packer.Prefetch).
//
// # Slot migration
//
// Slots move between partitions in migration batches (migration.go; package reshard drives this). Each replica of the source exports a
// batch when it applies a log entry, and the target's replica on the same node imports the batch when it applies an entry of its own
// log. So no key crosses the network. The source takes no snapshot until a majority of the target's replicas have a snapshot with the
// batch, because only the source's log can recreate the batch after a crash. A target replica whose node will never export the batch
// gets a snapshot from its leader.
//
// # Full disks
//
// Deleting data needs disk space first: for its log entry, and for two snapshots. So writes that add data are rejected while that space
// is still free (space.go), and snapshots are taken early if they free enough (due.go).
//
// # The archive
//
// Log entries that are not archived yet are retained, within limits, and so are departing replicas that hold such entries
// (archived.go). The partitions of a standby apply the archived log instead of running Raft (follow.go). A promotion or a demotion
// switches between the two modes (switch.go).
//
// Imported by server/assembly, server/backup/archiver, server/backup/online and server/cluster/membership. Its goroutines are started by Set.Run, Layout.Update and
// Snapshotter.Run, whose callers wait for them.
package partitions
