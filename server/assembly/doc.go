// Package assembly assembles a node from a configuration. The caller supplies the HTTP server and the bucket store in Outside, so
// a program or test that needs neither does not link them. Package server supplies both.
//
// A Node consists of a few components, each with its own data and locks. Most are subpackages: disk, partitions, membership, backups.
// Start reading at open.go, which wires the components together, and then run.go and serve.go. Package collector reports
// the node's status.
//
// Invariants:
//
//  1. Components are opened bottom-up and closed in reverse. Every ordering that matters has a comment.
//  2. All goroutines are started in Node.Run, which waits for them.
//  3. A node binds all its addresses while it is opened, so a node that cannot bind one has not contacted other nodes. The ready
//     callback runs when the partitions have leaders and have applied all previously acknowledged writes, and the listener accepts. A
//     client that connects earlier waits for a second, and then gets an error that states what the node is waiting for (acceptor.go).
//  4. A failed write or sync of the log makes Run return that error. No later write is acknowledged.
//
// Imported by server, cmd/millrace, messaging/millracetest and tests. It imports nothing below server/web, and no client of a bucket.
package assembly
