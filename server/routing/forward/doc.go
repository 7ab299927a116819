// Package forward lets a node serve the keys of a partition of which it has no replica. A Client stands in for that partition in the
// node's router, and forwards requests to a node with a replica, preferably the leader. There a Server submits them like local
// requests, and sends back replies, notifications for subscribers, and cache invalidations.
//
// A client talks to one server at a time, in a forwarding session (see replication.Sessions). The session ends when a message may have
// been lost, when the server knows no leader, or when another node becomes leader. The next server reports which requests were
// executed, and the client resends the others.
//
// Invariants:
//
//  1. A request executes at most once, and in order with its connection's other requests for the same keys. If it is to be resent, and
//     a later request for one of its keys has executed, it fails with CLUSTERDOWN.
//  2. A request without an outcome after ten seconds fails with UNCERTAIN if it was sent and may write, and otherwise with
//     CLUSTERDOWN. A request that is blocked on a key resumes on the next server, with the same position and deadline.
//  3. Client-side caches are invalidated whenever a change may have been missed.
//
// # Messages
//
// Numbers are uvarints, and byte strings are length-prefixed. Each message has a header and any number of events:
//
//	to the server  'G' session count heard tracks
//	  begin                                      the first event of a session
//	  call    number request                     see wire.go, also for the connection's ID
//	  cancel  number
//	  unblock number with-error
//	  more    number wanted                      the connection has consumed a part of a long reply
//	  bye
//	to the client  'H' session count answered leader first end version
//	  welcome index all                          follows the missed replies; all is 1 if none is missing
//	  reply   number outcome microseconds count bytes...   the last reply is the request's own
//	  waiting number milliseconds-left count bytes...      the arguments with which to resume the request
//	  part    number bytes
//	  unblocked number did
//	  effect  number kind database event key     number is 0 if no request of this client caused it
//	  read    number count bytes...              keys that the connection may cache
//	  changed number count bytes...              without keys, any key may have changed
//	  bye
//
// In the header, count is the message's sequence number in the session. It reveals lost messages.
//
// Imported by server/partitions. Forwarder.Connect runs each Client in the caller's WaitGroup. Server.Receive starts goroutines, and
// Server.Close waits for them.
package forward
