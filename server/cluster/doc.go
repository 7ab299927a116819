// Package cluster manages a node's membership in its cluster. It bootstraps or joins a cluster, reconciles the members of the Raft
// groups with the meta group, and balances and transfers leadership. It owns the mesh, the rpc.Peers on top of it, and the meta group,
// which is a replication.Partition with the state of package meta. It accesses partitions through the Group interface.
//
// # Bootstrapping and joining
//
//   - A node without peers.json, with an empty meta group and with no join address bootstraps a cluster. It becomes the only voter of
//     each group, and keeps the data that it wrote as a standalone node.
//   - A joining node discovers the cluster (Seeker) before it creates its data directory. It writes peers.json before the directory's
//     identity, so that no crash can make it bootstrap a new cluster. Then it asks any member to add it to the meta group.
//   - A waiting node learns from a member which cluster to join (Recruit), and then joins in the same way.
//   - A restarted member finds the others through peers.json until it has the meta group's state. It learns changed addresses from
//     handshakes, and from the nodes in Options.Join.
//
// # Membership
//
// The meta group records which nodes belong to the cluster. The leader of each group compares that with the group's Raft
// configuration, and makes one change at a time. It adds a missing node as a learner, promotes the learner when it has caught up, and
// removes a node that is leaving. A leaving leader first transfers leadership. The comparison runs after each change, and
// periodically.
//
// A partition may be placed on a subset of the nodes. Its old replicas then stay until all new ones are voters, and until no client
// needs them (placed.go). A leaving node stays a learner of the meta group until it has left all partitions, so that it follows their
// placement. In a large cluster, some nodes stay learners of the meta group and of partition 0 (learners.go).
//
// Invariants:
//
//  1. No change leaves a group without a quorum of live voters, and the last voter is never removed.
//  2. A group's leader removes a node only if its own meta state shows that the node is leaving or removed, or the latest operation
//     places the partition elsewhere. A node that is missing from that state may be new. So a leader whose meta state lags removes no
//     member.
//  3. A live leaving node is removed from a group only after it has answered all of its clients (Drained), or after 15 s.
//  4. No node admits a removed ID, and the removed node exits with a message that explains why. The others notify it while they have a
//     link to it. A node without any link asks them.
//  5. A process that runs on a copied or rolled-back data directory is rejected by the nodes that can detect this, and exits with a
//     message that explains why.
//  6. To balance leaders, leadership moves only to a voter that is fit to lead (package fitness), has been connected for 3 s, or
//     8 s after an outage, and has applied nearly all of the log. It moves at most once in 10 s, and less often after failures.
//  7. Publishing to other nodes never blocks. Messages that do not fit in a queue are dropped and counted.
//
// # peers.json
//
//	{
//	  "format": 1,
//	  "cluster_id": "...",
//	  "partitions": 3,
//	  "databases": 16,           as many as the cluster's first node had
//	  "nodes": [{"id": "...", "order": 1, "phase": "member", "addr": "h1:7379", "client": "h1:6379"}, ...],
//	  "checksum": "1a2b3c4d"    CRC32C of the same JSON in one line without the checksum
//	}
//
// The file is replaced atomically (temporary file, fsync, rename, fsync of the directory) whenever the nodes change. Nodes describe
// the cluster to each other in the same format.
//
// # starts.json
//
//	{
//	  "format": 1,
//	  "own": [{"start": 7, "mark": "9131..."}, ...],              the last 32 starts of this directory
//	  "met": [{"id": "...", "start": 5, "mark": "4402..."}, ...], the last start of each other node that served
//	  "checksum": "1a2b3c4d"                                      as in peers.json
//	}
//
// "mark" is a random nonce, chosen at each start. Before it is ready, a node asks the others which of its starts they saw last. If its
// data directory has no record of that start, the directory was copied or rolled back, and the node exits. A missing or corrupt file
// proves nothing.
//
// # settings.json
//
//	{
//	  "format": 1,
//	  "settings": {"backup-to": "s3://b/m", ...},   in the form of a configuration file
//	  "bytes": {"group-may-lag": "NjBz...", ...},   values that are no UTF-8, in base64; missing if there are none
//	  "checksum": "bfdf206c"                        as in peers.json
//	}
//
// Only a standalone node has this file. The meta group stores the same settings under keys such as config-backup-to. A cluster
// inherits them from its first node, which then removes the file.
//
// The bits of a client ID from bit 38 up hold the node's number in joining order, minus one.
//
// Imported by server/assembly, server/cluster/membership, server/backup/offline and server/partitions/reshard.
package cluster
