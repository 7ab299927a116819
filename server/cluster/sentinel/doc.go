// Package sentinel answers the Redis Sentinel protocol, so that clients that fail over by Sentinel can use a cluster.
//
// Every node accepts writes, so the "master" is only the node that clients are sent to. If two Sentinels briefly name different nodes,
// no write is lost. The choice therefore needs no consensus, and is not stored.
//
// A Monitor polls the other nodes for their reports, and runs the state machines in selector.go and evictor.go on them. A Server
// answers clients from the Monitor's View, and publishes its changes. It is a redcon server that
// reads through resp.Guard.
//
// Invariants:
//
//  1. Only a node that runs a Sentinel with the same master name is announced. Other nodes answer
//     the poll with an error, and count only toward the quorum.
//  2. Each choice of a master has an epoch, and every Sentinel adopts the latest choice that it sees. A restarted node learns the
//     choice from the others.
//  3. Only the available node with the lowest ID makes a new choice. It does so if the master is unavailable, if no Sentinel vouches
//     for it, or if other nodes have been better for Options.DownAfter: they accept writes and the master does not, or package
//     fitness names them as its successors. A change of Raft leadership is not a reason.
//  4. A Sentinel that is starting, reaches no quorum, or belongs to a standby names no master.
//  5. The Server has no access to data, and no client can block it or change the choice.
//
// Imported by server/assembly.
package sentinel
