//go:build linux

// The river command runs the workloads of the benchmark's library/river/... cases with River, on
// PostgreSQL. It has the interface of ../clients. It is a separate module, so that Millrace does not
// depend on River.
package main
