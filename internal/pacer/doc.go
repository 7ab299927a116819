// Package pacer paces the background jobs of a node, so that together they delay clients only a little.
//
// Jobs keep their goroutines. Each reports its steps, and rests for as long as the pacer says. All jobs that
// use the disk divide one share of its time, and all that apply log entries another. The disk's share shrinks
// while the log's writes are slower than without background work.
//
// A job does not rest while
//
//   - no client writes (Idle),
//   - memory or disk space is scarce, if the job frees some,
//   - it has fallen behind the log (Run.Step), or
//   - it is urgent, like a repair (jobs.go, Hurry).
//
// Invariants:
//
//  1. No job starves: steps take turns in the order of their reports, and no rest exceeds one second.
//  2. Urgent steps are counted, but use no share.
//  3. Apply and replay call only NoteWrites and Count, which neither block nor return anything.
//
// A nil Pacer never delays a job. The package starts no goroutines.
//
// Imported by storage, replication and server. Imports syncx.
package pacer
