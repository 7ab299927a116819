// Package node runs Millrace as a child process, and has the helpers that the end-to-end tests share.
//
// Process is the lower layer. It starts the binary on a directory, waits until it is ready, and can
// kill, stop and freeze it. It returns failures as errors, and retains the tail of its log for failure
// messages. A test that starts a Process must end it with Kill or Stop.
//
// Server and Cluster belong to a test: they fail it on an error, and end with it. The packages of
// features, such as integration/web, use them, and call Main. Paths of files are relative to those
// packages.
//
// Client tests use this package instead of linking the server, unless they need to simulate power loss
// or change its clock (messaging/millracetest).
package node
