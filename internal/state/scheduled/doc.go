// Package scheduled stores the entries that will be added to a stream later. Each has a name and a time. The package is independent of
// streams, keys and commands.
//
// Invariants:
//
//  1. The trees by name and by time have the same entries. Names are unique.
//  2. An Entry is immutable. Clone copies only the roots of the trees, so it runs in constant time.
//  3. The sum of the entries' bytes is exact.
//
// A snapshot has a block for each entry, by time, then by name. Numbers are varints; s marks signed ones:
//
//	length of the name, name, time s, every s, number of fields, then the length and the bytes of each name and value;
//	then, for a cron entry (feature level 5): length of the rule, rule, length of the zone, zone, since s;
//	or, for an entry with Dedup (feature level 9): the byte 0
//
// The package does no I/O, and uses neither a clock nor random numbers. Packages keyspace and commands import it.
package scheduled
