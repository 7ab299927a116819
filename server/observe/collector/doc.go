// Package collector measures a node: its statistics for INFO and the metrics, whether clients can
// write, and the snapshot that package overview checks. A source that a long command or a stalled
// disk can block is read through latestStats, so that monitoring still responds.
//
// Imported by server/assembly.
package collector
