// Package schedule makes backups at their times, without a client that asks for them.
//
// Time is cut into slots, each as long as the time between two backups. In each slot one node of the cluster makes a
// backup. The nodes have an order: the first makes the backup at once, and each further node makes it when it is still
// missing from the store 10 minutes after the turn of the node before. While a node is making a backup that grows, the
// others wait. The name of a backup has the cluster and the time of the slot, and a store accepts a name only once. So
// two nodes that make the same backup do no harm, and a node that starts again sees which backups there are.
//
// Invariants:
//
//  1. A backup is removed only when a newer one is whole, and only if its name is that of a backup of this cluster.
//  2. As long as one node can make backups, they are made, whatever the other nodes do: a node that has failed keeps no
//     other node waiting.
//  3. If the state has not changed since the last backup, there is no new one, and the last one counts as new.
//  4. An extra backup, which the log asks for, stands in for no other one, and goes when it is older than all that are kept.
//
// The package knows neither the state nor the format of the file. Imported by server.
package schedule
