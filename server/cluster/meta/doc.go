// Package meta implements the replicated state of a cluster's meta group: the current and removed nodes, the partitions and their
// placement, and cluster-wide settings. It describes the desired state; package cluster reconciles the cluster with it.
//
// A command is a list of arguments, starting with its name. Every command validates all arguments before it changes anything, and is
// deterministic.
//
//	BEGIN cluster partitions id addr client name   bootstrap a cluster with its first node
//	JOIN id addr client name                       add a node; the reply is its number
//	MEMBER id                                      a joining node has caught up in all groups
//	READDRESS id addr client name                  change a node's addresses
//	REMOVE id                                      start removing a node
//	KEEP id                                        cancel a removal; the node joins again
//	FORGET id                                      a leaving node has left all groups
//	SET key value | UNSET key                      change a cluster setting
//
// Log feature level 3 adds operations on partitions:
//
//	SPLIT partition slot why                       migrate the slots from this one on to a new partition
//	MERGE partition why                            migrate all its slots to its neighbour
//	HANDED operation (first end version) twice     a slot migration is done, with these assignments for source and target
//	CANCEL                                         end the slot migration with the slots migrated so far
//	PLACE partition id,id... why                   place its replicas on these nodes, or on all
//	SIDE step role text partitions                 change the cluster role (primary, standby); a takeover also sets the partitions
//
// IDs are 16 hex digits.
//
// Invariants:
//
//  1. Nodes are sorted by ID. Each has a number (Node.Order) that is never reused.
//  2. A removed ID never comes back: the set of removed IDs only grows.
//  3. After bootstrap, at least one node is not leaving.
//  4. Version is the number of changes.
//  5. The number of nodes and settings, and the lengths of names and addresses, are bounded.
//  6. Each slot belongs to exactly one partition. Partition 0 is on all nodes. Any other partition is dropped once it has no slots and
//     is in no slot migration, and its number is never reused.
//
// # Snapshot
//
//	header   (1)  format (byte, 1) version (uvarint) last node number (uvarint) partitions (uvarint) cluster (length, bytes)
//	              in format 2, from the first operation on, also (numbers are uvarints; ids are a count, each: id (8)):
//	              last operation, last partition, count, each: number first end version placed nodes (ids) founders (ids) why;
//	              count of slot migrations, each: operation from to first end cancelled why
//	nodes    (2)  count (uvarint), each: id (8) order (uvarint) phase (byte) addr client name (length, bytes)
//	removed  (3)  count (uvarint), each: id (8), ascending
//	settings (4)  count (uvarint), each: key value (length, bytes), ascending by key
//	end      (5)  empty
//
// Numbers of 8 bytes are little endian.
//
// The package does no I/O, reads no clock and starts no goroutine. Imported by cluster and server/assembly; imports decode and hashslot.
package meta
