// Command millrace-bridge runs routes between messaging systems, as defined in a configuration file. It is a separate program, so that
// the server does not link the client libraries of all those systems.
//
// README.md in this directory describes the file format, and docs/build/bridge.md is the guide.
//
// Errors, exit codes and logging follow cmd/millrace.
package main
