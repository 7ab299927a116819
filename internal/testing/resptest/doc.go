// Package resptest reads RESP2 and RESP3 in tests, and has a client without pool or retries. It shares
// no code with the server, so that a bug in the server's encoding is not repeated here.
//
// Imported by tests only. It imports nothing of the module.
package resptest
