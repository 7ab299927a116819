// Package messaging is a Go client library for Millrace and, with the same API, for other messaging systems. A Consumer is a complete
// worker, with a consumer group, concurrent handlers, per-key ordering, retries, dead letters and graceful shutdown. A Producer
// publishes without duplicates. See docs/build/go.md for an introduction to both. Package messaging/jobs builds typed jobs on them.
//
// Each system has its own provider package, which implements Broker and passes the conformance suite in messaging/brokertest.
//
// Invariants:
//
//  1. Delivery is at-least-once: a message is acknowledged only after its handler has succeeded or it has become a dead letter,
//     whatever crashes in between.
//  2. A Consumer processes the messages of one key one at a time, in order. A message that waits for a retry blocks only the later
//     messages of its key. A handler that ignores Consumer.Timeout is not waited for.
//  3. A message keeps its ID on every retry. Publishing it again adds no duplicate if the system deduplicates by ID.
//  4. Other programs may give several messages the same ID. Their Origin differs, and this package passes it on as DedupKey when it
//     republishes them.
//
// It imports no other module.
package messaging
