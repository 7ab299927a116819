//go:build linux

// The clients command runs the Go workloads of the benchmark's clients/... cases. It is a separate
// module, so that Millrace does not depend on asynq. The programs in other languages in this
// directory have the same interface, which consists of environment variables:
//
//	BENCH_WORKLOAD          the name of the case, without "clients/"
//	BENCH_HOST, BENCH_PORT  the server
//	BENCH_CALLERS           the number of concurrent callers, which share one client
//	BENCH_UNITS             the maximum number of units
//	BENCH_MILLISECONDS      the time after which no caller begins a unit
//
// A unit of a client library adds an entry to the key "stream" and a field to the key "hash". A
// unit of a job queue adds a job. After the last one, as many handlers as callers run the jobs.
//
// The library/... cases use this command and ../river. Their workloads are named LIBRARY/add, LIBRARY/drain
// and LIBRARY/failing; see ../workload.
//
// A program prints three numbers: the completed units, the seconds that they took, and its own CPU
// seconds during that time. It exits with a nonzero status at the first error.
package main
