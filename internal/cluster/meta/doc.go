// Package meta is the state of a cluster's meta group: which nodes belong to the cluster, which were removed, which
// partitions there are and where, and settings for all nodes. It says how the cluster should be; package cluster brings
// that about.
//
// A command is a list of arguments, its name first. It checks all of them before it changes
// anything, and gives the same result on every replica.
//
//	BEGIN cluster partitions id addr client name   the first node of a new cluster
//	JOIN id addr client name                       a further node; its number is the reply
//	MEMBER id                                      a joining node is a voter of all groups
//	READDRESS id addr client name                  a node has other addresses
//	REMOVE id                                      a node is to leave
//	KEEP id                                        a leaving node is to stay, and joins again
//	FORGET id                                      a leaving node has left all groups
//	SET key value | UNSET key                      a setting of the cluster
//
// From level 3 on there are orders for partitions:
//
//	SPLIT partition slot why                       a new partition is to get the slots from this one on
//	MERGE partition why                            its neighbour is to get all its slots
//	HANDED order (first end version) twice         a handover is over, with these shares of giver and taker
//	CANCEL                                         the handover is to end with the slots that it has moved
//	PLACE partition id,id... why                   these nodes, or all, are to have its replicas
//	SIDE step role text partitions                 the cluster has another role towards its archive, and after a takeover these partitions
//
// Ids are 16 hex digits.
//
// Invariants:
//
//  1. Nodes are in the order of their ids, each with a number (Order) that no other
//     node ever had or will have.
//  2. An id that was removed never comes back: Removed only grows.
//  3. At least one node is not leaving, once the cluster has begun.
//  4. Version is the number of changes.
//  5. Nodes, settings, and the lengths of names and addresses are bounded.
//  6. The partitions have each slot once. Partition 0 is on all nodes. Another one without slots is dropped when no handover
//     names it, and its number is never used again.
//
// # Snapshot
//
//	header   (1)  format (byte, 1) version (uvarint) last order (uvarint) partitions (uvarint) cluster (length, bytes)
//	              in format 2, from the first order on, also (numbers are uvarints; ids are a count, each: id (8)):
//	              last order, last partition, count, each: number first end version placed nodes (ids) founders (ids) why;
//	              count of handovers, each: order from to first end cancelled why
//	nodes    (2)  count (uvarint), each: id (8) order (uvarint) phase (byte) addr client name (length, bytes)
//	removed  (3)  count (uvarint), each: id (8), ascending
//	settings (4)  count (uvarint), each: key value (length, bytes), ascending by key
//	end      (5)  empty
//
// Numbers of 8 bytes are little endian.
//
// The package does no I/O, reads no clock and starts no goroutine. Imported by
// cluster and server; imports decode and shares.
package meta
