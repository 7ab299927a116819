// Package membership has the node take part in its cluster: it comes in (Entrance), starts with the others, shows clients which nodes
// lead the partitions, runs the commands of operators, and leaves. How a cluster works is in package cluster.
//
// It also carries out the orders for partitions. Each node opens and drops its own replicas (arrange.go). The leader of a giver hands slots
// over (handover.go), and the leader of the meta group gives the orders of package placement (place.go). None of them keeps what it
// has done: the states say what is next, so another node goes on at any step.
//
// Imported by server and server/backups. Its goroutines are started by Membership.Start, whose caller waits for them.
package membership
