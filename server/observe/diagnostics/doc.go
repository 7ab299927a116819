// Package diagnostics records recent activity on a node: log lines, slow commands, latency events, denied commands, traffic rates, and
// the progress of an import from Redis. INFO, SLOWLOG, LATENCY, ACL LOG and the console report this data.
//
// All methods may be called from any goroutine. Nothing is persisted.
//
// Imported by server/assembly, server/partitions/disk and server/partitions.
package diagnostics
