// Package pacer paces the background jobs of a node, so that together they delay clients only a little.
//
// Jobs keep their goroutines. Each reports its steps, and rests for as long as the pacer says. All jobs that
// use the disk divide one share of its time, and all that apply log entries another. The disk's share shrinks
// while the log's writes are slower than without background work.
//
// A job does not rest while
//
//   - no client writes (Idle),
//   - memory or disk space is scarce (WatchScarcity), if the job frees some,
//   - it has fallen behind the log (Run.Step), or
//   - somebody waits for it. Hurry is the only way to say so.
//
// Some jobs, such as repairs and timers, use no share and are only counted (jobs.go). Package
// server/partitions/maintenance keeps the steps of timers short instead.
//
// Invariants:
//
//  1. No job starves: steps take turns in the order of their reports, and no rest exceeds one second.
//  2. Every step is counted. One that does not rest uses no share.
//  3. Apply and replay call only NoteWrites, Load and Count, and their results never affect the state.
//
// A nil Pacer never delays a job. The package starts no goroutines.
//
// Imported by storage, replication and server. Imports syncx.
package pacer
