//go:build linux

// Package workload times the Go programs of the benchmark's clients/... and library/... cases, so that
// all libraries run the same workloads. ../clients/doc.go describes the interface of such a program.
//
// Imported by the modules bench/clients and bench/river.
package workload
