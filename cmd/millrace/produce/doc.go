// Package produce adds records to a stream.
//
// In a plain pipeline, a consumer could free space between a rejected XADD and the next one. So the
// records of a batch are one transaction for each shard, and a batch is complete before the next
// is sent. A record's number is its idempotent ID.
//
// Invariants:
//
//  1. No record is stored after a rejected one of the same shard.
//  2. A record whose outcome is unknown is sent again only while the server still deduplicates it.
//
// Imported by cmd/millrace.
package produce
