// Package mesh manages the connections between the nodes of a cluster. It authenticates peers, and carries the transports of the Raft
// groups, ordered messages, and RPCs (calls). Each node has one listener for all of them.
//
// Invariants:
//
//  1. The mesh acts on nothing that a peer sends until both sides have proven, in this same handshake, that they know the cluster
//     secret (or, with TLS alone, that they hold a certificate that the other side trusts). The secret never crosses the wire. A
//     rejection received before that point only closes the connection. A rejection that may terminate the process (Copied, Proven)
//     also carries a proof.
//  2. Messages arrive in send order, each at most once. When a link goes down, its in-flight messages are either lost, or handled
//     before the peer's next link delivers any.
//  3. Watch reports up and down strictly alternately for each link. If a message that Send accepted is lost, no later message arrives
//     before Watch has reported the link down.
//  4. Send, SetPeers and Transport never block on the network. A slow peer fills only its own queue.
//  5. Everything is bounded: the hello, frames, queued bytes, concurrent handshakes, connections per peer, and concurrent calls.
//     Memory is allocated for bytes that have arrived, not for the size that a header declares.
//  6. A peer that sends nothing for 3 s is considered dead, even if the TCP connection is still open: its links go down, and all its
//     connections older than that are closed. A large message on a slow link does not count as silence, nor does a stall of this
//     process.
//  7. Only one process at a time runs as a given node, as far as this node can detect (see fence). A process is rejected permanently,
//     and notified, if it is not a successor of the known process, or if the known process still responds. If the known process does
//     not respond, a restarted process waits until the old links are down, at most 3 s.
//  8. After Run returns, no goroutine and no connection remains.
//
// The mesh does not decide membership: its users do, through Resolve and Admit. Nor does it interpret messages: each kind is defined
// by the package that uses it.
//
// # Links and calls
//
// There is one link for each ordered pair of nodes. Each node dials its peers (SetPeers), sends on the connections that it dialled,
// and receives on the connections that it accepted. A lost link is redialled after 50 ms to 1 s, or at once when the peer dials. A
// peer's newer connection replaces its older one, and a connection from a new boot closes all connections of earlier boots. Messages
// queued during a write are batched into the next write. No message is delayed to fill a batch.
//
// All calls to a peer share one connection, which is opened on demand. Calls run concurrently, and may be answered in any order. If a
// call fails with an error other than *RemoteError, it may or may not have run.
//
// # Raft
//
// The requests of all groups to a peer share two connections, called lanes, which are opened on demand. Requests that are queued
// together are sent in one write, and so are their responses. The express lane carries votes, heartbeats, and appends as long as at
// most 128 KiB of entries await a response. Other appends use the bulk lane, so they never delay a heartbeat. The accepting side
// handles the requests of each group in order, and independently of other groups. It responds with an error if Raft has not responded
// after 5 s.
//
// Raft addresses are node IDs in hex, resolved when a connection is opened. Each snapshot has a connection of its own, and is
// compressed with S2. Its deadlines are measured from the last progress. Entries are not compressed, because their latency matters
// more. An entry larger than 2 MiB is sent ahead of its AppendEntries request, in calls of 512 KiB (pieces.go).
//
// # Wire format
//
// Numbers are little endian. With TLS all of this is encrypted. The dialling side starts:
//
//	hello   = "millrace" version (2) length (2) node (8) boot (8) instance (8) nonce (32)
//	          purpose (1) group (4) cluster addr
//	cluster = length (1) bytes, the cluster ID
//	addr    = length (1) bytes, the address of the sender's listener
//	verdict = 0 (1) length (2) proof (32)
//	        | 1 (1) length (2) reason, rejected: both sides log it
//	        | 2 (1) length (2) reason, the requested service is not open (yet)
//	        | 3 (1) length (2) proof (32) reason, another process runs as that node:
//	          the rejected process exits
//	        | 4 (1) length (2) proof (32) reason, rejected although authenticated
//
//	dialling side            accepting side
//	hello            ---->
//	                 <----   hello, purpose 0, group: see Versions
//	verdict          ---->
//	                 <----   verdict, unless the dialling side's was a rejection
//
// The length in the hello counts the bytes after node. Version, length and node have the same position in every version, so that any
// two nodes can identify each other. A proof is an HMAC-SHA256, keyed with the secret, of a label that names the side, the whole hello
// of the dialling side, and the whole hello of the accepting side. In a rejection the label also includes the reason. The purpose is 1
// for messages, 2 for calls, 4 for a Raft snapshot, 5 for the express lane, and 6 for the bulk lane.
//
// After the handshake, for messages, calls and lanes:
//
//	frame   = length (4) body, up to 576 MiB; a length of 0 is a ping
//	message = kind (1) body
//	call    = 1 (1) id (8) kind (1) milliseconds left (4) body, from the dialling side
//	        | 2 (1) id (8) body, the response
//	        | 3 (1) id (8) text, the error of a failed handler
//
// The mesh defines two call kinds itself: 255 for a piece of a log entry, and 254 for TimeoutNow, whose frame on a lane lacks the
// term. Their responses are empty:
//
//	piece       = group (4) term (8) index (8) offset (8) bytes
//	timeout now = group (4) address, from Raft's header
//
// In the frames of a lane, every field after the first byte is a uvarint, except for bytes and text:
//
//	append      = 1 (1) id group term prevIndex prevTerm commitIndex count entry... bytes
//	entry       = index term type appendedAt (Unix ns, or 0) extensionsLength dataLength
//	vote        = 2 (1) id group term lastIndex lastTerm isTransfer
//	pre-vote    = 3 (1) id group term lastIndex lastTerm
//	timeout now = 4 (1) id group
//	response    = 5 (1) id, then for an append: term lastIndex success noRetryBackoff; for a vote or pre-vote: term granted
//	error       = 6 (1) id text
//
// The bytes of an append are each entry's extensions and data, in order.
//
// Each side sends a ping when it has sent nothing else for a second. A snapshot connection carries the output of
// raft.NetworkTransport, as an S2 stream in the direction from the dialling side.
//
// # Versions
//
// All releases since 0.4.0 use version 3. Version 2 is not supported.
//
// A node supports its own version and that of the previous release, which allows rolling
// upgrades. The accepting side replies in the version of the hello that it received. If it does not support that version, it replies
// in its own version and closes the connection. If that is the dialling side's previous version, the dialling side redials with it.
// Neither side caches the result, so both use the newer version as soon as both support it. Until then each connection to the older
// node is dialled twice. Two nodes without a common version both log their
// versions (VersionError). That closes the connection and has no other effect.
//
// Downgrade protection: a man in the middle may answer or modify the first hello, so that the dialling side believes the other node to
// be older. The dialling side then redials in the older version, but verifies the claim before it does anything else. When the
// accepting side replies in a version older than its own, the group field of its hello holds its newest version (0 means the version
// of the hello). The proofs cover both hellos, including their versions. If the attacker removes the
// number, the proofs are invalid and the handshake fails. If the attacker leaves it, the dialling side rejects the connection. Two
// nodes that both support a newer version therefore never use an older one. The attacker can only keep them from connecting, which is
// always possible. A proof can't be reused in a handshake of another version, because the hellos differ. Without a secret, only TLS
// keeps attackers out.
//
// Any change to the handshake, to frames, or to the meaning of an existing message or call kind requires a new version. A new kind
// does not: a node that does not know the kind drops the message, or answers the call with an error. To raise the version:
//
//  1. Increment protocol (version.go), at most once between two releases, and document the new format here next to the old one.
//  2. Keep the code for the previous version, and select the code on both sides by the version of the connection's hello. Drop the
//     code for the version before that.
//  3. Add the golden file of the new version (TestWireFormat with -update). Delete the golden file of a version that is no longer
//     supported.
//
// Version, length and node at the head of the hello never move. Neither does the group in the accepting side's hello.
//
// The handshake authenticates the rest of the connection only if no attacker can modify its bytes later. On a network where that is
// possible, use TLS.
//
// Imported by cluster and server; imports nothing of Millrace.
package mesh
