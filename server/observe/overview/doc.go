// Package overview describes the health of a node or cluster as a one-sentence summary, a
// list of findings (warnings), and metrics. The console, `millrace top` and MILLRACE
// OVERVIEW all show the same report, so they never disagree.
//
// Invariants:
//
//  1. The summary and the findings are derived only from the report's metrics (Evaluate),
//     by the table in checks.go.
//  2. Names are arbitrary bytes chosen by clients. The JSON encoding preserves them
//     exactly, even if they are not valid UTF-8.
//
// The package does no I/O and reads no clock. Imported by collector, server/assembly, server/web/console,
// redisimport and cmd/millrace. Imports display, stats and fitness.
package overview
