// Package topic defines the replicated state of topics. A topic is one logical stream whose entries are stored in shards: ordinary
// streams, each in its own hash slot. Package server/routing/topics runs commands on them.
//
// The key with the topic's name holds the Definition, and a stream without entries that has the topic's groups and settings. Each change
// to that stream increments the version of the definition. A shard catches up by applying the Config of any later version.
//
// What a group shares among the shards of one partition (its Turn, its Roster and the list of its
// consumers) is stored in the first of these shards.
//
// Invariants:
//
//  1. The sequence number of an entry modulo 1000 is the number of its shard, so IDs are unique in a topic.
//  2. A shard assigns only IDs above its floor and its last ID.
//  3. Equal values of the key field are in the same hash slot in all topics with the same number of shards.
//  4. Values are immutable, because snapshot views share them.
//
// # Formats
//
// Numbers are uvarints, times are varints in Unix ms, and strings and lists are length-prefixed. An entry ID is two numbers.
//
//	Spec        id shards key
//	Definition  Spec version settled deleting list of (group created moved)
//	Shard       Spec number version token floor missing-dead-letters list of (group assignee list of (consumer time))
//	            and from feature level 5, unless both are empty: trimmed list of (group shard left)
//	Config      Definition retention idmp-duration idmp-maxsize, and for each group: start-ID settings paused-until
//	Bounds      low high newest trimmed
//	Backlog     flows fair exclusive, and with PRIORITYBY: field
//
// The package does no I/O, and uses neither a clock nor random numbers.
package topic
