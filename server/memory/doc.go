// Package memory knows how much memory the process uses, and whether that is more than maxmemory allows. It also keeps Go's heap near
// maxmemory, so that garbage does not use up the memory meant for data. Pace keeps garbage small without such a limit.
//
// Imported by server, and by cmd/millrace for Pace. All nodes of a process share Go's memory limit (heaplimit.go).
package memory
