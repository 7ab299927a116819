// Package client connects the subcommands for streams to a server, and keeps them connected through
// a failover. It also reads and prints entries with their raw fields, which package messaging and
// the types of go-redis do not preserve.
//
// Invariants:
//
//  1. A command whose outcome is unknown is repeated only by Retry, Do and Raw. Change never repeats one.
//  2. A context ends retries, but never interrupts a command that was sent.
//  3. Entries are printed without control characters.
//
// Imported by cmd/millrace and its subpackages.
package client
