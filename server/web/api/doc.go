// Package api serves the services of api/millrace/v1: over gRPC, over gRPC-Web for browsers, and as plain HTTP with JSON.
//
// Invariants:
//
//  1. A service only runs commands, as the calling user, on in-process connections.
//  2. Calls from the same user and address share connections, on which their commands are pipelined. A command that can block gets a
//     dedicated connection.
//  3. No delivered entry is lost: entries that a call has read from a group and the client has not acknowledged are released when the
//     call ends.
//  4. Streams.Follow has no dedicated connection. It reads when it is notified that the stream has changed, and registers for the
//     notification before it reads, so no change is missed.
//  5. No request is read before its client is admitted. A large request counts toward maxmemory while it is read.
//  6. A call with a read token runs as http-token-user or not at all. It is Read or Follow, on a stream that the token names, or Get or
//     Follow of a job that it names. Each command whose reply it receives starts while the token is valid.
//
// All three protocols run the same methods. Imported by server/web.
package api

//go:generate go test . -run TestDescriptionsAreNotStale -update
