// Package sim runs whole clusters in memory, inside testing/synctest bubbles: minutes of a cluster's life pass
// in less than a second, and hundreds of seeds in a minute. The package itself is empty: everything is in its
// tests.
//
// A node of the simulation is a server.Node opened by OpenOn. All of it is the real code: the
// sessions of clients with their parser, pipelines and blocked commands, routing, partitions,
// Raft, the mesh, joining and leaving, log, snapshots and folder. A node that dies starts again
// from its disk. These parts are simulated:
//
//   - the network: meshtest.Network, between nodes and to clients, whose links are cut,
//     deaf on one side, flapping or slow;
//   - the disk: the strict vfs.Mem, which at a power loss keeps what was synced and any
//     part of the rest, is full on order, and fails an fsync on order;
//   - time: the bubble's, and for each node a wall clock that jumps.
//
// A seed is one cluster of three nodes: how many partitions it has, what clients send (package
// workload), and which faults come (faults_test.go). Streams go to disk all the time, in small packs. At the end everything is healed, every node
// must accept writes, all replicas must have the same state, and the checkers of package history
// look for broken promises. The replicas also compare their states every two seconds, and a
// difference fails the seed. A node may end by itself only where a fault says so. A bubble fails
// by itself when a goroutine is left behind.
//
//	go test ./integration/sim                                        fixed seeds
//	go test ./integration/sim -run Sim -args -seed 7 -again 20       one seed, 20 times
//	go test -timeout 3h ./integration/sim -run Sim -args -seeds 100000 -faults 8
//
// A seed repeats what is sent and which faults come. It does not repeat the order in which
// goroutines run within one instant of the bubble's time, so a rare failure may need -again.
// A run that fails keeps its trace: faults and the nodes' logs, in the order in which
// they came, and the history, in the folder that the failure names.
//
// Not covered: the epoll listener and TLS (integration has them), the operating
// system's files and sockets (storage/vfs, integration/chaos), disks and processors that
// are slow (nothing but the network takes time here), frozen processes.
package sim
