// Package memory measures the memory usage of the process and checks it against maxmemory. It also keeps the Go heap near maxmemory,
// so that garbage does not use up the memory meant for data. Pace keeps garbage low when there is no such limit.
//
// Imported by server/assembly, and by cmd/millrace for Pace. All nodes of a process share Go's memory limit (heaplimit.go).
package memory
