// Package membership connects a node to its cluster. It joins the cluster (Bootstrap), starts the replicas, maintains the topology
// that clients see (Observer), runs administrative commands (Admin), reaches the clients of other nodes (Remote), and hands over
// leadership at shutdown. Package cluster implements the membership protocol.
//
// Each node adds and drops its own replicas to match the meta group (Replicas, in reconcile.go). Splits, merges and rebalancing are in
// package reshard, which this package runs.
//
// Imported by server/assembly. Its goroutines are started by Membership.Start, whose caller waits for them.
package membership
