// Package pubsub manages subscriptions to channels, patterns and shard channels. Each of
// the three kinds is a separate namespace. The package delivers messages to subscribers
// without storing them. It uses no keys, log, goroutines or sockets.
//
// Invariants:
//
//  1. A topic (a channel, pattern or shard channel) exists exactly as long as it has
//     subscribers.
//  2. A subscriber appears in a topic's list at most once, and stores its index in that
//     list. Unsubscribing therefore takes constant time.
//  3. All subscribers see a registry's events in the same order, because Receive and the
//     callbacks of Subscribe and Unsubscribe run under its exclusive lock. None receives
//     a message before the subscribe confirmation or after the unsubscribe confirmation.
//  4. A message is delivered to the channel's subscribers first, then to the subscribers
//     of matching patterns, in the order in which the patterns were first subscribed to.
//  5. The registry's lock is acquired before a receiver's lock. A function that runs under
//     the registry's lock must not call the registry.
//
// Imported by commands, resp and server. Imports glob and stats.
package pubsub
