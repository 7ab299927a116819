// Package placement chooses the next rebalancing operation for a cluster's partitions. The first rule that applies wins:
//
//  1. A replica's node is leaving, or has been down for DownFor: another node gets a replica. Each node receives one at a time.
//  2. A partition has too many or too few replicas, or partition 0 has slots although there are other partitions.
//  3. Two replicas share a zone, and another zone has none.
//  4. A node uses more than 80 % of its memory or disk: the smallest replica that helps is moved.
//  5. A partition uses a sixteenth of a node's memory or disk, or is busy: it is split, if automatic splits are enabled.
//  6. A node's load exceeds another's by a tenth of its memory or disk, or by two replicas: a replica is moved.
//
// Rules 2 to 6 wait until no replica is moving, and all nodes are up or have been down for DownFor. They skip partitions that an
// operator has pinned. A moving replica counts as being at its destination. First applies rule 2 to all
// partitions of a new cluster at once.
//
// Invariants:
//
//  1. The rules converge: if nothing else changes, the operations come to an end.
//  2. No operation puts two replicas in one zone if it could choose another zone.
//
// The package has no side effects, and imports nothing else from the module. Imported by server/cluster and server/partitions/reshard.
package placement
