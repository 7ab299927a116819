// Package datatypes implements the commands of the Redis data types other than streams: strings,
// bitmaps, HyperLogLogs, hashes, lists, sets, sorted sets and geospatial indexes. They run on the
// state of a partition (commands.Call), and the invariants of package commands apply to them. The
// data structures themselves are in internal/state.
//
// # Blocking commands
//
// BLPOP is the model for a blocking command. firstWith finds the key to pop from, and if there is none, Call.WaitToPop blocks
// the command. Its table entry sets Quiet: areMissing, MayBlock: mayWait and, because it has several keys, Spread: SpreadPop. The
// partition retries the command when an element arrives.
//
// A command that adds elements passes the key to Call.Signal, and declares in Command.Wakes how many elements it will add, so that
// the clients that it wakes are served in the same log entry. Machine.Has counts the elements of each type.
//
// # Files
//
// Files are prefixed with the data type: LPOS is in list_read.go, ZINCRBY in zset_add.go. Several
// types share collections.go, pops.go and random.go. registry.go lists the commands.
//
// Package control imports this package to build the command table. The transcripts and other tests
// need the whole table, and are in package commands.
package datatypes
