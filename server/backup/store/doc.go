// Package store stores backup files in a directory or in an S3-compatible bucket.
//
// Invariants:
//
//  1. A file appears under its name only when it is complete and durable. Leftovers of a failed or killed writer are never listed.
//  2. A file is written once, and never overwritten.
//
// The package does not interpret file contents. Its callers supply the client of a bucket, which is package bucket. Imported by
// the packages of backups, server/assembly and cmd/millrace.
package store
