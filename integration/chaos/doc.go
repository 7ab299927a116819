// Package chaos runs a cluster of real processes under load, breaks it in every way that a test can from outside, and
// checks its answers and its final state against what it promises. The package itself is empty: everything is in its
// tests.
//
// # A round
//
// A run consists of rounds, each with its own seed:
//
//  1. The clients of package workload work through random nodes, by go-redis (session_test.go), and record what
//     they see in a history. Their streams go to disk all the time, in small packs.
//  2. Four faults come one after the other (nemesis_test.go). One in three is not healed before the next one comes. In half of the
//     rounds with three nodes or more, nodes join and leave meanwhile (membership_test.go), each within two minutes.
//  3. Everything is healed. Every node must take a write within two minutes, and all replicas must come to the
//     same state (DEBUG DIGEST).
//  4. The checkers of package history look for broken promises.
//
// The nodes reach each other through package faultnet. In the end all nodes are stopped and must end cleanly.
//
// With -v each round logs its faults, how many operations were refused or have an unknown outcome, the
// slowest operation, the longest time without a write, and how long after the healing writes resumed.
//
// A seed repeats what is sent and which faults come, not when exactly they meet. A
// round that fails leaves its folder behind: the history, the faults, the nodes' logs
// and data.
//
// # Tests
//
//	TestChaos                  the program as it is: killed, frozen, cut off, restarted, removed, replaced
//	TestChaosOnBadDisks        also full disks, failing fsyncs, lost power and clocks that jump by an hour: each node is a
//	                           process of the test binary that runs the same server (hurtnode_test.go)
//	TestChaosAcrossTakeovers   after each round a standby takes over, and must have the history's state; needs -takeovers
//	TestFailoverIsLatency      the leader is killed, and clients of other nodes get all their replies
//	TestFollowerCatchesUp      a follower catches up over a slow link, by log and by snapshot
//	TestRollingRestartIsSmooth all nodes are restarted in turn, and nothing is lost
//	TestUpgradeFromARelease    nodes of a released version are upgraded one by one under faults; needs -older
//
//	go test ./integration/chaos -v -run Chaos -args -seed 7 -chaos-duration 1h -longest 10s -nodes 3 -partitions 4
//	go test ./integration/chaos -run TestFailoverIsLatency -args -strict -failovers 200
//	go test ./integration/chaos -run TestFollowerCatchesUp -args -strict -behind 2048 -behind-state 512
//
// Latency bounds are checked only with -strict, as a busy machine delays even a fast program. Soak passes that flag when
// the machine is idle.
//
// # Bugs to try by hand
//
// After a change of TestChaos, make each of these bugs once: the test must fail with it.
//
//   - a replay leaves out a request;
//   - XACK counts an entry and keeps it pending;
//   - XAUTOCLAIM takes entries that were idle for half the time;
//   - a redelivery is not counted;
//   - XLEN is one too low, or INCR adds two.
package chaos
