// Package damage tests what a node, and its operator, do about pack files that are damaged, missing or
// unreadable for a while. It has only tests. Their nodes run inside the test, on simulated disks.
//
// TestOperatorLosesOnlyTheDamagedEntries is a search. It runs random work, damages a bit, a page or a
// file, and then does only what the node's messages advise:
//
//	go test ./integration/damage -run TestOperator -args -seed 1 -seeds 100
package damage
