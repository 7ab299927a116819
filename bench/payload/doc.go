// Package payload generates the values that the benchmark stores. They differ from entry to entry,
// because a server that compresses equal values would have almost nothing to write.
//
// Imported by bench and bench/workload.
package payload
