// Package child prepares the processes that subcommands start.
//
// Imported by cmd/millrace/consume and cmd/millrace/playground.
package child
