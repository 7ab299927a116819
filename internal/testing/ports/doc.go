// Package ports allocates addresses for servers under test that can't listen on port 0, because other programs must know the address
// in advance, or must find a restarted server there.
//
// Used by tests and by the benchmark.
package ports
