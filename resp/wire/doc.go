// Package wire appends RESP2 and RESP3 values to byte slices.
//
// Invariants:
//
//  1. Every Append function appends one complete value, or one header whose elements the caller
//     appends next, and returns the extended slice.
//  2. A value that only RESP3 has (map, set, null, double, push, verbatim) takes the form
//     that Redis sends to a RESP2 client.
//  3. An error is always a single line: see AppendError.
//
// Errors, integers, AppendBulkString and the null bulk string use redcon. It has no encoders for the
// types of RESP3, and formats lengths too slowly for long replies.
//
// The package does no I/O, starts no goroutines and keeps no state. It imports no other Millrace package, and any package may import
// it.
package wire
