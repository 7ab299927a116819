// Package sim runs whole clusters in memory, inside testing/synctest bubbles. Minutes of simulated time pass in less than a second,
// and hundreds of seeds run in a minute. The package contains only tests.
//
// A simulated node is a server.Node opened with OpenOn, and runs the real code throughout: client sessions with their parser,
// pipelines and blocked commands, routing, partitions, Raft, the mesh, membership changes, the log, snapshots and the data directory.
// A node that dies restarts from its disk. These parts are simulated:
//
//   - the network: meshtest.Network, between nodes and to clients, with links that are cut in one or both directions, flapping or
//     slow;
//   - the disk: the strict vfs.Mem, which on power loss keeps the synced data and an arbitrary part of the rest, and can be made to
//     fill up or fail an fsync;
//   - in raft_faults_test.go, errors of the calls that Raft makes to its stores, and late Raft messages (package rafttest);
//   - time: the bubble's clock, and for each node a wall clock that can jump.
//
// A seed determines one three-node cluster: its partition count, what the clients send (package workload), and the faults
// (faults_test.go). Streams are continuously moved to tiered storage, in small packs. At the end all faults are healed, every node
// must accept writes, all replicas must have the same state, and the checkers of package history search for violations. The replicas
// also compare their states every two seconds, and a difference fails the seed. A node may exit only if a fault is expected to make it
// exit. The bubble fails automatically if a goroutine leaks.
//
// One client sends deep pipelines of transactions, blocking commands and commands without keys
// (pipelines_test.go). Its commands must run at most once, and in order.
//
//	go test ./integration/sim                                        fixed seeds
//	go test ./integration/sim -run Sim -args -seed 7 -again 20       one seed, 20 times
//	go test -timeout 3h ./integration/sim -run Sim -args -seeds 100000 -faults 8
//
// A test uses one thread. With TEST_SUITE set, as in the gate, the tests run in several processes.
//
// A seed reproduces the commands and the faults, but not the order in which goroutines run within one instant of simulated time, so a
// rare failure may need -again. A failed run saves its trace (the faults and the nodes' logs, in order) and its history in the
// directory that the failure message names.
//
// Not covered: the epoll listener and TLS (see integration/standalone), the operating system's files and sockets (storage/vfs,
// integration/chaos), slow disks and CPUs (only the network takes time here), and frozen processes.
package sim
