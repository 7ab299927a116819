// Package tracking implements the server side of client-side caching. It records which
// client has read which key, and sends the client an invalidation when the key changes. It
// uses no values, log, goroutines or sockets.
//
// A tracker is a client that has enabled tracking. In default mode, the table records the
// keys that the tracker reads and sends one invalidation at each key's next change. In
// broadcasting mode, the table records no keys and sends an invalidation for every change
// to a key with one of the tracker's prefixes. As in Redis, keys are identified by name
// only, regardless of their database.
//
// Invariants:
//
//  1. A key is in the table exactly as long as some tracker must be notified of its next
//     change. A tracker appears in a key's list at most once, and stores its index in that
//     list. The cost of removing a tracker therefore depends only on its own keys.
//  2. The table holds at most the number of keys set by SetMax (0 means no limit). Evicting
//     a key sends an invalidation to the key's trackers.
//  3. Invalidations are sent under the table's lock. A tracker is notified of keys that
//     were recorded for it earlier, and never after Stop has returned.
//  4. A client with NoLoop is not notified of its own changes. The key is still removed.
//  5. While there are no trackers, a change costs only a read of a counter.
//  6. The table's lock is acquired before a receiver's lock. A function that runs under the
//     table's lock must not call the table.
//
// Callers must follow two rules so that no client caches a stale value. First, call
// Remember under the same lock as the read, so that no change can occur between the two.
// Second, the receiver must send an invalidation after the reply of every previously
// recorded read (Reader.DidRead), even if that reply has not been sent yet.
//
// Imported by commands, resp and server. Imports only stats.
package tracking
