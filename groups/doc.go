// Package groups implements consumer groups: the last-delivered ID, the entries-read counter used for the lag, the consumers, and the
// pending entries list (PEL). The PEL is indexed in three orders: by ID, by consumer and ID, and by delivery time.
//
// A Group is not safe for concurrent use. Clone is copy-on-write and runs in constant time, regardless of the number of pending
// entries and consumers. One goroutine may read an unmodified clone while another goroutine modifies the original.
//
// # Tables
//
// Each order is a table: a B-tree of packed blocks of up to 128 rows (see layout.go for the encoding). The table by ID stores the
// whole pending entry; the other two are indexes that map to its ID:
//
//	byID     ID -> owner, time, count, order
//	byOwner  owner, ID
//	byTime   zone or time, order -> ID
//
// Each put assigns the next order number to its entry. Entries with equal times are therefore sorted by insertion, and unowned entries
// by release. The unowned entries form the NACK zone, which sorts before all other entries. The order number is part of the replicated
// state.
//
// # Delivery rules
//
// A group with a filter, sub-queues, limits, an owner or a pause has Rules, and delivers through a Step. Everything that depends on the
// size of the backlog is charged to the step's budget, and a later step continues it. A step that is exhausted selects nothing.
//
// ORDERBY, FAIRBY and PRIORITYBY share one mechanism. The group examines entries ahead of its last-delivered ID (lookahead.go), and sorts
// them, and its pending entries, into one sub-queue per value (subqueues.go). A sub-queue that can deliver has a turn. The lowest turn
// is served, and its sub-queue gets a new turn after all others of its rank. Only priorities differ in rank.
// ORDERBY is correct with any prefix of the backlog, so Step.MaxValues can limit its memory.
//
// # Delivery by type
//
// The first read that names types calls Rules.SortByType, which also gives sub-queues to a queue that has none.
// Until then a group stores no type for its deliveries. Each entry then has a class: its value, and its interned type (job_types.go).
//
//   - An ORDERBY value keeps one sub-queue for all types, because it has one order. Its turn is filed under the type
//     of its next entry, and moves when that changes. A batch ends at a type that the reader does not accept.
//   - Any other value has a lane for each type (lanes.go), with a turn of its own. With one turn for the value, each
//     delivery to a fast service would move it back, and a slow service would never reach its jobs.
//     The sub-queue of the value keeps the jobs without a type, and counts KEYLIMIT and KEYRATE for all lanes.
//
// A read takes the lowest turn that is filed under one of its types, or under none (step_types.go). So its cost depends
// on the number of its own types, and not on the jobs of others. Only those turns count toward Step.MaxValues.
// Without FAIRBY, a read with a limit above the number of turns takes several entries in each turn of a lane.
//
// For example, with ORDERBY and the entries a1 (key k), b2 (key k) and b3 (no key), k is filed under a, and the lane of
// b3 under b. A reader of b receives b3. It receives b2 once a reader of a has finished a1.
//
// # Older behavior
//
// New code calls Rules.Upgrade after it has set a policy. Without that call, a group keeps the behavior of release 0.4.0 (legacy.go).
//
// # Records of jobs
//
// JobLister.Job derives the state of an unfinished job from the PEL and the group's position. Records add what those cannot tell: the
// last error and the progress of pending jobs and, with Policy.History, finished jobs and the names of their schedules (records.go).
// They also list a job's last failed attempts (attempts.go), which are dropped first at the limit, before the texts of
// results and errors (records_limits.go). A history has each job's type, and the start of its last attempt (starts.go).
// Ack leaves no record; Finish, FinishDead and Abort do. Any record can be dropped without changing a delivery.
// JobLister lists one state without visiting the others, through indexes that snapshots do not store (job_list.go).
//
// # Invariants
//
//  1. The three tables have the same entries: each entry has one row in each table, and the columns agree.
//
//  2. The order number of an entry is below the group's next order number. Entries with the same time have distinct order numbers, as
//     do the entries of the NACK zone.
//
//  3. An owner is NoOwner or a consumer of the group. An entry in the NACK zone has no owner, and its time is 0.
//
//  4. Each consumer's pending count, and the count of unowned entries, equals the number of corresponding rows.
//
//  5. The keys of a table are strictly ascending. A block has 1 to 128 rows, whose keys are at or above its low key and below the low
//     key of the next block. An empty table may have one empty block.
//
//  6. A block or consumer whose token differs from that of its table or group is shared with a clone and is never modified.
//
//  7. A consumer's ID never changes, is not NoOwner, and is not reused while the consumer exists. The trees by name and by ID have the
//     same consumers.
//
//  8. The counters of rows, bytes and consumers are exact.
//
//  9. All pending entries before the skipMarks have been deleted from the stream (claim_order.go).
//
//  10. No owned pending entry was delivered before Group.since (oldest.go).
//
//  11. With ORDERBY, at most one pending entry of a value, or one batch, is not waiting. Entries that were pending before the option
//     was set are an exception; their value delivers nothing while one of them is in flight or delayed.
//
//  12. With Rules and sub-queues, each entry of the PEL and of the lookahead is in one sub-queue, and exactly the sub-queues that can
//     deliver have a turn. After a change of the settings this holds only when the rebuild has finished; until then nothing is delivered.
//
//  13. Only a group with EXCLUSIVE has an owner, which is one of its consumers.
//
//  14. Only a work queue has records. An aborted entry is in flight. Any other pending entry has no record as a finished job.
//
//  15. Each type counts the rows that refer to it, and only a type without rows loses its ID. Once the rebuild has finished, each
//     turn of a group that sorts by type is filed under the type of its next entry. A value with lanes has a sub-queue.
//
// Check verifies all invariants except 9, which would require the stream, and 11.
//
// An unowned entry can be held (delayed) until it is due. Its time row is then in a separate table, held, instead of byTime. An entry
// that waits for another entry with the same ORDERBY value is never due, and neither is a parked one (parked.go).
//
// # Snapshot format
//
// A snapshot is a header followed by blocks: first the consumers in byte order of their names, then the pending entries by ID. Numbers
// are varints; s marks signed (zigzag) ones. Equal states produce equal blocks.
//
//	header:    version (byte, 1; 2 for work queues; 3 for delivery rules; 4 for upgraded rules or parked
//	           entries; 5 for records; 6 for attempts; 7 for missed entries, types and
//	           dropped texts),
//	           last-delivered ms, seq, entries-read s, next order,
//	           next consumer, number of consumers, number of pending entries
//	           version 2 continues: deliveries, redeliveries, acked, dead; ackwait, first and
//	           longest backoff, max deliveries, max in flight, consumeridle, groupidle;
//	           the length-prefixed dead-letter stream; 1 (byte) and the length-prefixed ORDERBY
//	           field, or 0; with groupidle, the time at which a consumer was last seen s
//	           version 3 continues with the fields that ruleFields and Rules.fields list: numbers,
//	           0 or 1 for a flag, and length-prefixed texts. The ID at the start is that of the
//	           last entry examined
//	           version 4 has further fields in Rules.fields
//	           version 5 has, before Rules.fields: history, historybytes, the number of records,
//	           and unless that is 0, the ID at which the check of names continues
//	           version 7 has, after historybytes: the total of missed entries, the recent ones,
//	           the time of the last, whether the group sorts by type, and the number of types
//	consumers: kind (byte, 1), then each: length of the name, name, ID, seen time s, active time s
//	pending:   kind (byte, 2), then each: ms delta, seq (a delta if the ms is unchanged), owner,
//	           time delta s, count s, order delta s; deltas are relative to the previous entry,
//	           or to 0 at the start of a block; the time of an unowned entry is its due time
//	           (from version 2), which is 2^63-2 if it is parked (version 4)
//	values:    kind (byte, 3), then for each entry with an ORDERBY value: ms delta, seq,
//	           hash of the value (8 bytes); not with Rules
//	types:     kind (byte, 20), then the length-prefixed names, by ID from 1
//	rules:     kind (byte, 4 to 11, see Rules.stored), then for each row of that table, each
//	           column as a delta s from the previous row of the block; kinds 4, 9 and 11 have
//	           a column for the type only in version 7
//	records:   kind (byte, 12 for aborted and 13 for finished jobs), then rows as for rules; or
//	           kind (byte, 14 for pending jobs, 15 for finished jobs, 16 for names), then for
//	           each job the fields that detail.fields lists. In version 6, kinds 17 and 18 have the
//	           attempts of pending and finished jobs as that text: for each, the time s, and the
//	           length-prefixed consumer and error. In version 7, kind 19 has the rows of records.started,
//	           and the state in kind 13 has 8 added if the history has dropped the job's text
//
// The JobNames of a stream have a block for each name, by ID: ms, seq and the length-prefixed name. The first block continues with the
// ID at which the check of names continues.
//
// The format has no checksum; package storage adds one per section.
//
// The package does no I/O, starts no goroutines, and uses neither a clock nor random numbers. It imports streams, clip, feature, filter and trees; keyspace
// and commands may import it.
package groups
