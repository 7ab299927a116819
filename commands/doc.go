// Package commands contains the command table, and the state machine that runs commands on the state of a partition. The table has
// one entry per command, with its syntax, flags, keys, documentation and implementation.
//
// Invariants:
//
//  1. A command validates everything before it modifies anything: if Run returns an error, the state is unchanged.
//  2. Run is deterministic, so that all replicas reach the same state. It depends only on the call's state, arguments, timestamp
//     and log position, and never on the wall clock, a source of randomness, or map iteration order.
//  3. A command of class Read modifies nothing. For an expired key it returns ErrExpired. The partition then logs the expiry and
//     retries the command.
//  4. Run either appends the whole reply to Call.Out or returns an error, never both. Error messages match Redis exactly. Errors
//     that several commands share are in errors.go.
//  5. The effects of a command (call_effects.go), which are published to subscribers, are collected only while there are
//     subscribers. They never change the state.
//  6. Table is the only list of commands. Dispatch, arity checks, key routing, ACL categories, COMMAND INFO and the documentation
//     are derived from it. Package datatypes adds the Redis data types other than streams, and package control the connection,
//     node and cluster commands. control.NewTable returns the whole table.
//
// # Files
//
// Each stream or queue command is in a file named after it: xadd.go, xgroup_create.go, xq_set.go. The other commands are grouped
// into files that are prefixed with their family:
//
//	key_          commands for keys of any type: TTLs, COPY, DUMP, SCAN, SORT
//	script_       EVAL, FCALL and FUNCTION, and the script runtime: cache, API and return values
//	transaction   MULTI, EXEC, WATCH
//	command_      COMMAND
//
// The remaining files are prefixed with their subject:
//
//	machine_  the state machine: internal commands, levels, settings, maintenance, slot migration
//	call_     helpers for a running command: keys, streams, events, streamed replies
//	read_     shared by XREAD, XREADGROUP and XRANGE: options, limits, claims, and the interface of the delivery engines
//	stream_   shared by the stream commands: adding, delivering, finding, trimming, replies
//	queue_    the life cycle of an entry in a work queue
//	topic_    definitions and shards of topics, and what their router needs (server/routing/topics)
//	spread    commands that span partitions, and the merging of their replies
//	session, node  the interfaces for commands without partition state: the client's session and the node
//	user      ACL users and their permissions
//	command, registry, table  the definition of a command, the list of commands, and lookup by name
//	errors, arguments, floats  messages and number parsing
//
// The stream commands and the machine share a package because they use most of Call. A separate package would have to export all
// of it for this one importer.
//
// The package imports keyspace, groups, streams, rdb, blocking and wire. It accesses connections and nodes only through the Session
// and Node interfaces, and is independent of Raft. Packages resp, server and cmd import it.
package commands

//go:generate go test . -run TestPageIsNotStale -update
