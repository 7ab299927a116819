// Package recycle decides how long a large buffer is kept. Growing it again for each message would double
// the message's CPU time, and keeping it forever would waste the memory of a single large one.
//
// Imported by replication and replication/mesh. Imports nothing of Millrace.
package recycle
