// Package groups holds consumer groups: the last-delivered ID, the counter
// behind the lag, the consumers, and the pending entries list (PEL) with its
// three orders: by ID, by consumer and ID, by time of delivery.
//
// A Group belongs to one goroutine. Clone copies nothing and costs the same for any number
// of pending entries and consumers. One goroutine may read a clone that nobody changes
// while another one changes the original.
//
// # Tables
//
// Each order is a table: a B-tree of packed blocks of up to 128 rows (layout.go says how
// they are packed). The table by ID has the whole pending entry, the two others lead to its
// ID:
//
//	byID     ID -> owner, time, count, order
//	byOwner  owner, ID
//	byTime   zone or time, order -> ID
//
// Each put gives its entry the next order number. So entries of equal time stand in the
// order of insertion, and entries without owner in the order of their release. The latter
// are the NACK zone, which stands in front of all other entries. The order number is part
// of the replicated state.
//
// # Invariants
//
//  1. The three tables have the same entries: each has one row in each table, and the
//     columns agree.
//
//  2. The order number of an entry is below the group's next one. Entries of the same time
//     have different order numbers, and so have the entries of the NACK zone.
//
//  3. An owner is NoOwner or a consumer of the group. An entry has no owner if and only if
//     it is in the NACK zone; its time is then 0.
//
//  4. Each consumer's pending count, and the count of entries without owner, is the number
//     of their rows.
//
//  5. The rows of a table ascend without equal keys. A block has 1 to 128 rows, at or above
//     its low and below the low of the next block. An empty table may have one empty block.
//
//  6. A block or consumer whose token differs from that of its table or its group is shared
//     with a clone and never changes.
//
//  7. A consumer's ID never changes and is not NoOwner. No other consumer gets it while the
//     consumer exists. The trees by name and by ID have the same consumers.
//
//  8. The counters of rows, bytes and consumers are exact.
//
//  9. The stream has none of the entries in front of the goneMarks (claim_order.go).
//
//  10. No pending entry with an owner was delivered before the time since (oldest.go).
//
//  11. With ORDERBY, order has the values of pending entries. Of those with one value at
//     most one does not wait, apart from entries that were pending before the option.
//
// Check verifies all but 9, for which it would need the stream.
//
// An entry without owner can be held until it is due. Its row by time is then in a table of its own, held, and
// not in byTime. An entry that waits for another one of its value is never due.
//
// # Snapshot format
//
// A snapshot is a header, then blocks: first the consumers in byte order of their names,
// then the pending entries by ID. Numbers are varints; s marks signed ones, which are
// zigzag. Equal states have equal blocks.
//
//	header:    version (byte, 1; 2 for work queues), last-delivered ms, seq, entries-read s, next order,
//	           next consumer, number of consumers, number of pending entries
//	           in version 2 then: deliveries, redeliveries, acked, dead; ackwait, first and
//	           longest backoff, deliveries allowed, most in flight, consumeridle, groupidle;
//	           the dead-letter stream after its length; 1 (byte) and the field of ORDERBY
//	           after its length, or 0; with groupidle the time at which a consumer was last seen s
//	consumers: kind (byte, 1), then each: length of the name, name, ID, seen time s, active time s
//	pending:   kind (byte, 2), then each: ms less the ms before, seq (less the seq before where
//	           the ms is the same), owner, time less the time before s, count s,
//	           order less the order before s; "before" is 0 at the start of a block;
//	           the time of an entry without owner is when it is due, only in version 2
//	values:    kind (byte, 3), then for each entry with a value of ORDERBY: ms less the ms
//	           before, seq, hash of the value (8 bytes)
//
// There is no checksum here: storage puts one over each section.
//
// The package does no I/O, starts no goroutine, reads no clock and draws no
// random number. It imports streams and trees; keyspace and commands may import it.
package groups
