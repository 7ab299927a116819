// Package eventstore implements event sourcing on Millrace or Redis. It stores the history of an aggregate, such as an order, as a
// stream of events, and rebuilds the aggregate's state by replaying them. See messaging/README.md for when that is useful.
//
// A Store holds the aggregates of one topic. Event n of an aggregate is the entry n-0 of the stream {topic}.events.<id>, and n is the
// aggregate's version after that event. The topic holds the same events in the format of messaging.Producer, so a messaging.Consumer
// of the topic receives the events of all aggregates. Snapshots are in the hash {topic}.snapshots.<id>.
//
// The topic must be a plain stream, not a sharded one: a script writes to it and to the aggregate atomically.
//
// # Partitioned stores
//
// A store with n Partitions has n topics. Each holds its aggregates in the format above, and has its
// own hash tag, so its aggregates are <its name>.events.<id> and <its name>.snapshots.<id>:
//
//	partition of an aggregate  i = CRC-32 (IEEE) of its ID, modulo n
//	topic of partition i       <Topic>.<i+1>of<n>{<tag>}, such as orders.1of4{1835}
//	tag                        the lowest positive decimal number whose hash slot is
//	                           (slot of Topic + i*16384/n) modulo 16384, in integer arithmetic
//	layout                     the string "eventstore/1 partitions=<n>" at the key <Topic>
//
// The layout occupies the key that an unpartitioned store needs for its stream. So the two exclude
// each other, also in releases that have no partitions.
//
// # Invariants
//
//  1. Append is atomic: its events are all stored, in the aggregate and in the topic, or none is.
//  2. The versions of an aggregate are 1, 2, 3 and so on. Each version belongs to one immutable event.
//  3. Append returns nil only if its own events have the versions after the expected one, and ErrConflict only if they are not stored.
//     Both hold even if a reply is lost.
//  4. The topic holds each event of an aggregate exactly once, in version order. Only the topic's
//     own retention or compaction deletes events from it.
//  5. A snapshot is only a cache: Load returns the same result if it is missing or stale.
//  6. A Topic has one layout, that of its first user. A Store with another stores and returns no events.
//
// It imports messaging and messaging/millrace.
package eventstore
