// Package cluster is a node's part in its cluster. It begins or joins a cluster, brings the members of the Raft groups
// in line with the meta group, spreads the leaders, hands leadership over, and carries all messages between nodes
// except those of Raft. It owns the mesh and the meta group, which is a replication.Partition with the state of package
// meta. It knows the partitions as Groups.
//
// # How a node gets into a cluster
//
//   - A node without peers.json, with an empty meta group and no node to join begins a cluster.
//     Each group then has this node as its only voter, and keeps all data that the node has written
//     on its own.
//   - A node that joins asks the other nodes for their cluster (Seeker) before it has a folder. It
//     writes peers.json before the folder's identity, so that it does not begin a new cluster after
//     a crash at any moment. Then it asks any member to add it to the meta group.
//   - A node that waits is told by a member which cluster to join (Recruit), and then does the
//     same.
//   - A member that starts again reaches the others by peers.json, until it has the state of the
//     meta group. When nodes have other addresses, it learns these in the handshake with them, and
//     from the nodes in Options.Join.
//
// # Membership
//
// The meta group says which nodes belong to the cluster. The leader of each group compares that
// with the group's Raft configuration, and takes one step after the other. It adds a missing node
// as a learner, makes it a voter when it has caught up, and removes a node that has left. A leader
// that leaves hands its leadership over first. It looks after each change, and by a timer.
//
// A partition may be placed on some nodes only. Its old replicas then stay until all new ones vote, and until no client needs them (placed.go).
//
// Invariants:
//
//  1. No step is taken after which the voters that are up would be no majority, and the
//     last voter is never removed.
//  2. A group's leader removes a node only when its own meta state says that the node is leaving or
//     was removed, or the newest order places the partition elsewhere. A node that this state does not have may be a new one. So a
//     leader that is behind in the meta group removes no member.
//  3. A leaving node that is up is removed from a group only when none of its clients waits for a
//     reply (Drained), or after 15 s.
//  4. No node lets a removed id in, and the removed node ends with a line that says so. The others
//     tell it while there is a link. A node without any link asks them.
//  5. A process that runs on a copy or an old state of its folder is turned away by the nodes that
//     know it to be one, and ends with a line that says so.
//  6. To spread leaders, leadership is moved only to a voter that has been linked for 3 s and has
//     applied nearly all of the log, and not again for 10 s.
//  7. Publishing to other nodes never waits. Messages without room in a queue are dropped and
//     counted.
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
// It is written whole, by temporary file, fsync, rename and fsync of the folder, whenever the nodes
// change. Nodes tell each other about the cluster in the same form.
//
// # starts.json
//
//	{
//	  "format": 1,
//	  "own": [{"start": 7, "mark": "9131..."}, ...],              the last 32 starts of this folder
//	  "met": [{"id": "...", "start": 5, "mark": "4402..."}, ...], the last start of each other node that served
//	  "checksum": "1a2b3c4d"                                      as in peers.json
//	}
//
// A mark is a random number that each start draws. A node that is not ready yet asks the others which start of it they
// have met last. If its folder has no part in that one, the folder is a copy or an old state, and the node ends. A file
// that is missing or damaged proves nothing.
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
// Only a node on its own has this file. The meta group has the same settings under keys like config-backup-to. A cluster takes
// them from its first node, which then removes the file.
//
// Client ids: the bits from 38 on are the number of the node in the order of joining, less
// one.
//
// Imported by server; imports replication, replication/mesh, meta and storage/vfs.
package cluster
