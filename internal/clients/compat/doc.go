// Package compat removes the reply fields of Redis 8 for clients that reject unknown fields.
// Millrace reports Redis 7.4, so a call that works on that version must work here.
//
// Invariants:
//
//  1. A client that names its version loses only fields of replies that it is known to fail on.
//  2. Replies are rewritten at the client's connection. Scripts, the log and other nodes always
//     see all fields.
//  3. Millrace's own tools get all fields, also with legacy-client-replies.
//
// Imported by resp.
package compat
