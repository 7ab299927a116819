// Package topics runs commands on topics. Its Router sits between the sessions and package routing. It replaces a command on a topic's
// name with requests to the shards, and merges their replies. Package internal/state/topic defines what partitions store.
//
// # Resolution
//
// The router caches the topics that it has seen (catalog.go). It passes all other requests on unchanged. A partition returns a request
// that reaches the name of a topic, or a shard that does not exist. The session then calls Router.Retry, which reads the definition and
// runs the request again. Package resp keeps the order of each connection meanwhile.
//
// # Execution
//
// A command runs in the cheapest of three ways that its handler offers (handlers.go):
//
//   - For one shard, such as XADD: the client's own request goes there, with the shard's key.
//   - In one round, such as XLEN: a scatter holds the requests, and the last reply triggers the merge.
//   - In several rounds, such as XRANGE: a goroutine runs them, while later commands of the connection wait. Transactions cannot do this,
//     and a sequence of pipelined commands ends before such a command (exec.go).
//
// Reads, waits and floors address spans: all shards of one partition, in one request (spans.go).
// Package plan chooses the partitions, and package merge combines their replies.
//
// # Changes to a whole topic
//
// XGROUP CREATE, XQ.SET, DEL and the like first change the definition, which is their commit point. Then the shards receive the changed
// group (change.go). If they lack an earlier change, they are reconciled with the whole definition (reconcile.go).
// Any node may do that at any time, and the leader of the name's partition does if nobody else has (maintenance.go).
//
// # One cursor for all shards
//
// Shards commit independently, each by its own clock. A shard's watermark is the higher of its last ID and its floor, and it assigns
// only higher IDs. A read by ID returns entries up to the lowest watermark, after raising the floors if it needs more (scan.go).
//
// Invariants:
//
//  1. Entries with the same value of KEY are in one shard, in the order in which their connection sent them.
//  2. No entry is added with an ID at or below one that a read by ID has returned or passed, except by XQ.REDRIVE and
//     XQ.RESTORE. Floors rise only to IDs that were assigned.
//  3. A change to a whole topic succeeds only once all shards have it.
//  4. A request names the ID of its topic, and runs on no shard of another one. The cache alone never causes an error.
//  5. A shard is activated only if its definition was read after the shard was created, and is dropped only after a read has shown
//     that its definition is gone or is being deleted. So a slow node cannot revive a deleted topic.
//  6. Whatever a shard has delivered is in the reply. No other reply silently omits a shard.
//
// Imported by server/partitions. Router.Run waits for all goroutines of the package.
package topics
