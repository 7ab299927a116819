// Package millrace implements messaging.Broker for Millrace 0.8 and later, and for Redis 6.2 and later.
//
// A topic is a stream. Its entries have the fields id, key and data, and one field per header. An entry from another program, without
// the field data, is read as a JSON object of its fields, so a messaging.Consumer can share a group with programs that do not use this
// package. If such an entry has a binary or a repeated field, all its fields also become headers.
//
// On Millrace a group is a work queue: the server handles leases, attempts and dead letters, and delivers the messages of one key
// sequentially across all members. Without the XQ commands this package emulates that with Redis commands, except for the ordering
// across members.
//
// A Millrace that reports a feature level below 8 causes a permanent error that wraps
// errors.ErrUnsupported: upgrade the server to 0.8.0 or later, and run "millrace cluster upgrade".
// The level cannot be checked for a user without INFO.
//
// A consumer's read times out only if no data arrives for 11 s. On Millrace, a read returns at most
// 1 MiB, or one larger message, and the consumer renews the leases during the transfer. If a node
// loses its quorum, the broker resolves the server's address again, and reconnects.
//
// A topic can also be sharded (XQ.TOPIC, or Broker.Shards). The package detects that with XQ.LAYOUT. The topic's KEY then determines the
// order. If KEY is a field other than key, that field and Message.Key are each other's default. A topic without a KEY keeps no order,
// and rejects a message with a Key with messaging.ErrUnordered, also in a schedule. It accepts dead
// letters, redrives and the messages of an outbox.
//
// Invariants:
//
//  1. A retry is postponed to the server only if it keeps its order, its limits and its count of attempts.
//  2. Adds that share a round trip succeed, fail and are cancelled independently.
//  3. A member removes no setting of its group that it does not name, except the order that a named one
//     replaces. It follows the settings that the group has.
//  4. A member changes the filter of a group in use only with Rules.ReplaceFilter. It neither processes nor
//     acknowledges a message that is meant for another member.
//
// It imports messaging, failover, marks, errcode, groupfilter, xqreply and xqretry.
package millrace
