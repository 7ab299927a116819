// Package failover dials the node of a cluster that clients should use: the master that a Sentinel
// names, or the first of several nodes that answers.
//
// It replaces the failover client of go-redis, which logs to stderr, waits for a frozen Sentinel
// although another has answered, and verifies every certificate against the first host name.
//
// Invariants:
//
//  1. All new connections go to one node, until a check finds another.
//  2. The choice is checked every second while that node has connections. A frozen node is therefore
//     detected regardless of the client's timeouts, also during a blocking command.
//  3. Connections to a replaced node are not reused, and are closed after a grace period.
//  4. A check that finds no node changes nothing: the Sentinels can be down while the master is up.
//  5. A Dialer without connections has no goroutines or sockets, so it needs no Close.
//
// Imported by messaging/millrace.
package failover
