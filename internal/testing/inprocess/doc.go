// Package inprocess runs a node on a goroutine of a test, where it can have a simulated disk, clock
// and network. Package integration/node runs nodes as child processes.
//
// The caller opens the node, so that the tests of package assembly can use this package too.
//
// Imported by tests only. It imports only internal/testing/waittest.
package inprocess
