// Package consume is a worker that prints jobs, or runs a program for each.
//
// In a work queue the server redelivers jobs (queue.go). In a plain consumer group, as on Redis, the
// workers claim idle entries (plain.go). The group's settings are never changed.
//
// Invariants:
//
//  1. A job is acknowledged only after its handler has succeeded.
//  2. A read asks only for as many jobs as one idle slot processes, in order.
//  3. Heartbeats cover every job from its delivery until its handler has ended.
//  4. No job starts while a suspect runs, which is a last attempt that may follow a crash.
//  5. A job that only another filter than the worker's admits is returned, and uses no attempt.
//
// Imported by cmd/millrace.
package consume
