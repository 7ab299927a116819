// Package child starts and stops the processes of subcommands, together with their children.
//
// Imported by cmd/millrace, cmd/millrace/consume and cmd/millrace/playground.
package child
