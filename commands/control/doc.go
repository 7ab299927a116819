// Package control implements the connection, node and cluster commands: AUTH, CLIENT, CONFIG, INFO, SUBSCRIBE, CLUSTER, MILLRACE
// and others. They run on a session and a node (commands.ServeCall) rather than on the state of a partition, and are not logged
// themselves.
//
// Invariants:
//
//  1. A command runs on its connection's event loop, which also serves other clients. Blocking or slow work must run in another
//     goroutine; see ServeCall.Later and ServeCall.Background.
//  2. Error messages match Redis exactly for commands that Redis has.
//  3. Scripts call replacements for these commands, in commands/script_answers.go, because all replicas must get the same reply.
//
// A command is in the file named after it, and a subcommand is in CONTAINER_SUB.go. Short subcommands are in their container's
// file.
//
// NewTable returns the table that a node uses: the commands of this package and of packages commands and datatypes. The server and
// tests import this package.
package control
