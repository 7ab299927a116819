// Package readtoken signs and verifies read tokens: JSON Web Tokens with which an application lets
// a browser read some streams or jobs until a deadline.
//
// Invariants:
//
//  1. The only algorithm is HS256, and every token expires.
//  2. Names and prefixes are compared byte for byte. No token permits all streams, because an
//     empty prefix is more often a missing variable in the application than a decision.
//  3. No error contains any part of a token or a key.
//  4. A token for jobs permits no stream.
//
// The package reads no clock. Imported by server/web/api, cmd/millrace and bench.
package readtoken
