// Package loadgen drives the clients of a benchmark, at full speed or at a fixed rate.
//
// Imported by bench and cmd/millrace/loadtest.
package loadgen
