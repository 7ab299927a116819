// Package store stores backup files in a directory or in an S3-compatible bucket.
//
// Invariants:
//
//  1. A file appears under its name only when it is complete and durable. Leftovers of a failed or killed writer are never listed.
//  2. A file is written once, and never overwritten.
//
// The build tag nos3 omits bucket support, which makes the binary about 3 MB smaller.
//
// The package does not interpret file contents. Imported by backup/schedule, server and cmd/millrace. It is the only importer of
// minio-go.
package store
