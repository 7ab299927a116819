// Package chaos runs a cluster of real processes under load, injects every fault that a test can cause from outside, and checks the
// replies and the final state against Millrace's guarantees. The package contains only tests.
//
// # A round
//
// A run consists of rounds, each with its own seed:
//
//  1. The clients of package workload send commands to random nodes with go-redis (session_test.go), and record the results in a
//     history. Their streams are continuously moved to tiered storage, in small packs. With -topics, they also use a topic.
//     Two clients send deep pipelines of transactions, blocking commands and plain commands.
//  2. Four faults are injected in sequence (nemesis_test.go). One in three is not healed before the next one starts. In half of the
//     rounds with three or more nodes, nodes also join and leave (membership_test.go), each within two minutes.
//  3. All faults are healed. Every node must accept a write within two minutes, and all replicas must converge to the same state
//     (DEBUG DIGEST).
//  4. The checkers of package history search for violations.
//
// The nodes connect to each other through package faultnet. At the end all nodes are stopped and must exit cleanly.
//
// With -v, each round logs its faults, the number of operations that were rejected or have an unknown outcome, the slowest operation,
// the longest write outage, and how long after healing writes resumed.
//
// A seed determines the commands and the faults, but not their exact interleaving. A failed round preserves its directory, with the
// history, the faults, and the nodes' logs and data.
//
// # Tests
//
//	TestChaos                  the unmodified binary: killed, frozen, partitioned, restarted, removed, replaced
//	TestChaosOnBadDisks        also full disks, fsync failures, power loss and one-hour clock jumps; each node is a
//	                           process of the test binary that runs the same server (faultynode_test.go)
//	TestChaosAcrossTakeovers   after each round a standby is promoted, and must match the history
//	TestFailoverIsLatency      the leader is killed, and clients of other nodes get all their replies
//	TestFollowerCatchesUp      a follower catches up over a slow link, from the log and from a snapshot
//	TestRollingRestartIsSmooth all nodes are restarted in turn, and nothing is lost
//	TestUpgradeFromARelease    nodes of the last release are upgraded one by one under load
//
//	go test ./integration/chaos -v -run Chaos -args -seed 7 -chaos-duration 1h -longest 10s -nodes 3 -partitions 4
//	go test ./integration/chaos -run TestFailoverIsLatency -args -strict -failovers 200
//	go test ./integration/chaos -run TestFollowerCatchesUp -args -strict -behind 2048 -behind-state 512
//
// Latency bounds are checked only with -strict, because a busy machine delays even a fast program. The soak runner passes that flag
// when the machine is idle.
//
// # Availability
//
// TestAvailabilityDuringFaults gives clusters of three and five nodes one fault each (partial_test.go):
// a hung or slow disk, a cut or flapping link, or blocked dials. A probe uses each partition through
// each node, and those of the healthy nodes must be served before the fault is healed. -strict adds
// the bounds for recovery time and leader changes, and -chaos-duration prolongs the fault. With
// -partial, TestChaosOnBadDisks overlaps these faults with its others.
//
// TestAvailabilityWithPacketDrops does the same with nftables, in network namespaces of its own.
//
//	go test ./integration/chaos -v -run AvailabilityDuringFaults/5/hung -args -strict
//
// # Manual mutation tests
//
// After changing TestChaos, introduce each of these bugs in turn. The test must fail for each one:
//
//   - a replay skips a request;
//   - XACK counts an entry but keeps it pending;
//   - XAUTOCLAIM claims entries that were idle for only half the minimum time;
//   - a redelivery is not counted;
//   - XLEN is one too low, or INCR adds two.
package chaos
