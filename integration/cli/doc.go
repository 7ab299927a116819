// Package cli tests the client subcommands of the millrace binary against real processes.
package cli
