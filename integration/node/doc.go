// Package node runs Millrace as a process, for tests. It provides the program, starts it on a directory, waits until it
// is ready, and can kill, stop and freeze it. Process returns failures as errors, and the test decides what they mean.
//
// A process keeps its last log lines, so that a failure can show them. The test that started a process must end it with
// Kill or Stop.
//
// Tests of clients use this package instead of linking the server, unless they need to cut its power or move its clock
// (messaging/millracetest). It imports only internal/suite.
package node
