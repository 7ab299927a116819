// Package merged collects the definition and the shards of each topic from the partitions of a backup, and presents them as one stream.
// It also reduces a work queue to a plain consumer group with one position, and omits the entries that would revive a deleted key.
//
// Invariants:
//
//  1. A topic appears as it would after a restore: an unfinished change counts as finished. Topics that are being deleted, and shards
//     without their definition, do not appear.
//  2. A merged group loses nothing: an entry that its shard has not delivered is after the last-delivered ID, and the other pending
//     entries remain, unless they were canceled.
//  3. A topic retains only its own data, not the keyspaces of the partitions. Cold entries are read on demand.
//
// Imported by export, redisimport and server/backup/offline.
package merged
