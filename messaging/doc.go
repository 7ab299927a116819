// Package messaging is a Go library for Millrace and, with the same API, for other messaging systems. A Consumer is a complete
// worker: it has a group, concurrent handlers, order within each key, retries, dead letters and a graceful stop. A Producer
// publishes without duplicates. docs/build/go.md begins with both.
//
// The systems are in packages of their own. Each implements Broker, and passes the suite of messaging/brokertest.
//
// Invariants:
//
//  1. A message is acknowledged only after its handler has succeeded, or once it is a dead letter. So it is processed at
//     least once, whatever dies in between.
//  2. Of the messages with one key a Consumer runs one at a time, in their order. One that waits for its next attempt holds
//     back the others of its key, and nothing else.
//  3. A message keeps its ID on every try. Publishing it again adds no second message if the system remembers IDs.
//  4. Other programs may give several messages one ID. Their Origin differs, and this package passes it on as DedupKey when it
//     publishes them again.
//
// It imports the standard library only.
package messaging
