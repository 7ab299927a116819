// Package damage tests what a node, and its operator, do about pack files and snapshots that are damaged,
// missing or unreadable for a while. It has only tests. Their nodes run inside the test, on simulated disks.
//
// The tests named TestOperator are searches. They run random work, damage a bit, a page or a file, and
// then do only what the messages advise: on a standalone node, on a primary with an archive and a standby,
// and through a node of a cluster that lacks the damaged partitions. No advised step may delete an entry
// that has an intact copy, and a command that succeeds must leave no entry unreadable.
//
//	go test ./integration/damage -run TestOperator -args -seed 1 -seeds 100
package damage
