// Sqloutbox adds jobs in a PostgreSQL transaction: the application inserts them into a table, and a
// relay moves the committed rows to a Millrace queue. README.md explains it.
//
//	export DATABASE_URL=postgres:///shop MILLRACE_URL=redis://127.0.0.1:6379
//	go run . setup
//	go run . signup eve@example.com
//	go run . relay &
//	go run . work
//
// To use it, copy the first three files:
//
//   - schema.sql has the table.
//   - enqueue.go inserts a job.
//   - relay.go moves the jobs.
//   - signup.go is the application, and main.go the command line.
//
// Invariants:
//
//  1. A job reaches the queue if and only if its transaction has committed.
//  2. A row is deleted only after the server has confirmed its job.
//  3. A row always has the same ID, so the queue drops a repetition within its deduplication window.
//  4. A job is added only after the earlier committed jobs with its key.
//
// It is a module of its own, so that Millrace does not depend on a PostgreSQL driver.
package main
