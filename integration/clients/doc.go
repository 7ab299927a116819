// Package clients tests client libraries, job queues and the tools of Redis against real processes,
// also through failovers. Libraries for other languages are run by the programs in this directory.
// README.md describes the scenario that they all run.
package clients
