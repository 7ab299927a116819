// Package node runs Millrace as a child process, for tests. It builds the binary, starts it on a directory, waits until it is ready,
// and can kill, stop and freeze it. Process returns failures as errors, and leaves their interpretation to the test.
//
// A process retains the tail of its log, for failure messages. A test that starts a process must end it with Kill or Stop.
//
// Client tests use this package instead of linking the server, unless they need to simulate power loss or change its clock
// (messaging/millracetest). It imports only internal/testing/suite.
package node
